// Clipanion's command line for one command, or for the help of many, with its texts made readable.

import { Cli } from 'clipanion';
import { version } from '../model/version.ts';
import type { Context } from './context.ts';

export interface CommandOption {
  /** As `-o` and `--output`. */
  readonly names: readonly string[];
  readonly takesValue: boolean;
  readonly isRequired: boolean;
  readonly description: string;
}

export class OrionCli extends Cli<Context> {
  constructor() {
    super({ binaryName: 'orion', binaryVersion: version, enableColors: false });
  }

  override usage(...args: Parameters<Cli<Context>['usage']>): string {
    return aligned(readable(super.usage(...args)));
  }

  /** How the command is used that was registered first, with its options: `$ orion get [-w,--watch] <KIND> [NAME]`. */
  get usageLine(): string {
    const [command] = this.registrations.keys();
    return command === undefined ? '' : this.usage(command).trim();
  }

  /**
   * `args` with letters behind one dash as words of their own, as getopt has them: `-wojson` becomes `-w -o json`. The parser takes a
   * letter in a group for a switch even where it needs a value.
   */
  separated(args: readonly string[]): string[] {
    const end = args.indexOf('--');
    const takesValue = new Map(
      this.options().flatMap((option) => option.names.map((name) => [name, option.takesValue])),
    );
    return args.flatMap((word, i) => (end >= 0 && i > end ? [word] : separatedWord(word, takesValue)));
  }

  /** Every option of every command that is registered. */
  options(): readonly CommandOption[] {
    return this.definitions().flatMap(({ options }) =>
      options.map(({ definition, description, required }) => ({
        names: (definition.split(' ')[0] ?? '').split(','),
        takesValue: definition.includes(' '),
        isRequired: required,
        description: description ?? '',
      })),
    );
  }
}

/** A word with a letter that is no option stays as it is, to be refused as it was typed. */
function separatedWord(word: string, takesValue: ReadonlyMap<string, boolean>): readonly string[] {
  if (!/^-[a-zA-Z][^=]/.test(word)) return [word];
  const words: string[] = [];
  for (let at = 1; at < word.length; at += 1) {
    const name = `-${word[at]}`;
    const needsValue = takesValue.get(name);
    if (needsValue === undefined) return [word];
    words.push(name);
    if (!needsValue) continue;
    if (at + 1 < word.length) words.push(word.slice(at + 1));
    break;
  }
  return words;
}

/** The descriptions of options one below the other: their names have become longer. */
function aligned(text: string): string {
  const option = /^( {2}-\S*(?: \S+)?) {2,}(\S.*)$/;
  const lines = text.split('\n');
  const width = Math.max(0, ...lines.map((line) => option.exec(line)?.[1]?.length ?? 0));
  return lines
    .map((line) =>
      line.replace(option, (_, flags: string, what: string) => `${flags.padEnd(width)}  ${what}`),
    )
    .join('\n');
}

/** Values have names (`--data-dir DATA-DIR`, not `#0`). */
export function readable(text: string): string {
  return text.replaceAll(
    /(--([a-z-]+)) #0/g,
    (_, flag: string, name: string) => `${flag} ${name.toUpperCase()}`,
  );
}
