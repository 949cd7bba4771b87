// Explains why a command line is invalid. The parser itself only reports that nothing matched.

import { didYouMean } from '../views/nearest.ts';
import type { CommandOption, OrionCli } from './orion-cli.ts';

/**
 * Describes what is missing or surplus in `words`, which the parser refused with `message`, and appends the
 * command's usage.
 */
export function usageError(
  cli: OrionCli,
  { words, message }: { readonly words: readonly string[]; readonly message: string },
): string {
  const options = cli.options();
  const [first = ''] = message.split('\n');
  const what =
    invalidOption(words, options) ??
    missingValue(words, options) ??
    missingOptions(words, options) ??
    wrongCount(positionals(words, options), cli.definitions()[0]?.usage ?? '') ??
    first;
  return `${what}\n\n${cli.usageLine}`;
}

/**
 * The first option in `words` that is unknown or has an unexpected value. The parser reports it only if
 * nothing else is wrong, so this scans the words itself.
 */
export function invalidOption(
  words: readonly string[],
  options: readonly CommandOption[],
): string | undefined {
  const end = words.indexOf('--');
  const typed = (end < 0 ? words : words.slice(0, end)).filter(
    (word, i) => isOption(word) && !(/^-\d/.test(word) && optionOf(words[i - 1] ?? '', options)?.takesValue),
  );
  return typed.map((word) => optionError(word, options)).find((invalid) => invalid !== undefined);
}

function optionError(word: string, options: readonly CommandOption[]): string | undefined {
  const [name = word] = word.split('=');
  const known = optionOf(name, options);
  if (known !== undefined) return word === name || known.takesValue ? undefined : `${name} takes no value`;
  if (/^(-h|--help)$/.test(word) || isNegation(word, options)) return undefined;
  if (!name.startsWith('--')) return unknownLetter(word, options);
  const names = [...options.flatMap((option) => option.names), '--help'];
  return `unknown option ${name}${didYouMean(name, names)}`;
}

/** Each letter after a single dash is an option. One letter is too little for a suggestion. */
function unknownLetter(word: string, options: readonly CommandOption[]): string | undefined {
  const letters = word.slice(1).split('');
  const at = letters.findIndex((letter) => optionOf(`-${letter}`, options) === undefined);
  return at < 0 ? undefined : `unknown option ${at === 0 ? word : `-${letters[at]}`}`;
}

/** `--no-wait` switches `--wait` off. */
function isNegation(word: string, options: readonly CommandOption[]): boolean {
  return word.startsWith('--no-') && optionOf(`--${word.slice(5)}`, options)?.takesValue === false;
}

function missingValue(words: readonly string[], options: readonly CommandOption[]): string | undefined {
  const at = words.findIndex((word, i) => {
    const next = words[i + 1];
    return optionOf(word, options)?.takesValue === true && (next === undefined || isOption(next));
  });
  return at < 0 ? undefined : `${words[at]} needs a value`;
}

function missingOptions(words: readonly string[], options: readonly CommandOption[]): string | undefined {
  const given = new Set(words.map((word) => word.split('=')[0] ?? word));
  const missing = options.filter(
    ({ isRequired, names }) => isRequired && !names.some((name) => given.has(name)),
  );
  if (missing.length === 0) return undefined;
  return `an option is missing: ${missing.map(({ names }) => names.join(',')).join(' ')}`;
}

/** `usage` as `orion get <KIND> [NAME]`; one with dots takes any number. */
function wrongCount(given: readonly string[], usage: string): string | undefined {
  const missing = [...usage.matchAll(/<([^>]+)>/g)].slice(given.length).map(([, name]) => name);
  if (missing.length > 0) return `${missing.join(' and ')} ${missing.length === 1 ? 'is' : 'are'} missing`;
  const most = [...usage.matchAll(/<[^>]+>|\[[^\]]+\]/g)].length;
  if (usage.includes('...') || given.length <= most) return undefined;
  return `"${given[most]}" is an unexpected argument`;
}

/** The words that are neither options nor their values. */
function positionals(words: readonly string[], options: readonly CommandOption[]): readonly string[] {
  return words.filter(
    (word, i) => !isOption(word) && optionOf(words[i - 1] ?? '', options)?.takesValue !== true,
  );
}

const isOption = (word: string): boolean => word.startsWith('-') && word !== '-';

const optionOf = (name: string, options: readonly CommandOption[]): CommandOption | undefined =>
  options.find(({ names }) => names.includes(name));
