// Wraps Clipanion's parser, and makes its usage texts readable.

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

  /** The usage line of the first registered command: `$ orion get [-w,--watch] <KIND> [NAME]`. */
  get usageLine(): string {
    const [command] = this.registrations.keys();
    return command === undefined ? '' : this.usage(command).trim();
  }

  /**
   * Splits grouped short options as getopt does: `-wojson` becomes `-w -o json`. Clipanion treats every
   * letter in a group as a switch, even one that needs a value.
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

/** A word with an unknown letter is left intact, so that the error quotes it as typed. */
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

/** Realigns the descriptions of options after `readable` has lengthened their names. */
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

/** For options whose name does not describe their value. */
const valueNames: Readonly<Record<string, string>> = { lose: 'NODE' };

/** Values have names (`--data-dir DATA-DIR`, not `#0`). */
export function readable(text: string): string {
  return text.replaceAll(
    /(--([a-z-]+)) #0/g,
    (_, flag: string, name: string) => `${flag} ${valueNames[name] ?? name.toUpperCase()}`,
  );
}
