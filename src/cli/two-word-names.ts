// Lets the name of a volume be two arguments, as in `orion volume move photos ./library pi-2`. The parser gets them as one.
//
// Only the number of arguments decides, so every command line that is valid without this keeps its meaning.

import { namePattern } from '../model/names.ts';
import type { CommandEntry } from './commands.ts';
import { nameOfKind } from './kinds.ts';
import type { CommandOption } from './orion-cli.ts';

/** The position of the volume among the positional arguments of a command, if it takes one. */
export function volumePosition({ words = [] }: CommandEntry, [first]: readonly string[]): number | undefined {
  if (words[0] === 'volume') return 0;
  return words[1] === 'name' && nameOfKind('Volume', `${first}/name`) !== undefined ? 1 : undefined;
}

/** `args` begin with the path of `entry`. */
export function withVolumeJoined(
  entry: CommandEntry,
  args: readonly string[],
  options: readonly CommandOption[],
): string[] {
  const withValue = new Set(options.flatMap(({ names, takesValue }) => (takesValue ? names : [])));
  const positionals = [...args.entries()]
    .slice(entry.path.split(' ').length)
    .filter(([at, word]) => !word.startsWith('-') && !withValue.has(args[at - 1] ?? ''));
  const position = volumePosition(
    entry,
    positionals.map(([, word]) => word),
  );
  const [app, title] = position === undefined ? [] : positionals.slice(position);
  if (!app || !title || positionals.length - 1 !== entry.words?.length || !namePattern.test(app[1]))
    return [...args];
  return args.with(app[0], `${app[1]} ${title[1]}`).toSpliced(title[0], 1);
}
