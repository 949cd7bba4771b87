// Ranges of versions as npm writes them, such as `^2`, `~2.1`, `2.x` or `>=2.1 <4`, and the tags that they select. Loads without zod.

import {
  compareTags,
  compareVersions,
  numbersIn,
  type ParsedTag,
  parseTag,
  type Version,
} from './tag-forms.ts';

const termPattern = /^(\^|~|[<>]=?|=|)v?(\d{1,14}(?:\.\d{1,14}){0,5})(?:\.[x*]){0,2}$/;

const termsOf = (range: string): readonly string[] => range.trim().split(/(?<![<>=])\s+/);

export const isTagRange = (range: string): boolean =>
  termsOf(range).every((term) => term === '*' || termPattern.test(term.replace(/\s+/, '')));

/** The first number of each version that the range names. */
export const majorsIn = (range: string): Version =>
  termsOf(range).flatMap((term) => numbersIn(term).slice(0, 1));

/**
 * The later releases of `current` among `tags`, the highest first. They have its form, and are no less stable.
 * Their version is in `range`, or without one has as many numbers as the current one.
 */
export function higherTags(current: string, tags: readonly string[], range: string | undefined): string[] {
  const own = parseTag(current);
  if (own === undefined) return [];
  const isAsPrecise = ({ version }: ParsedTag): boolean => version.length === own.version.length;
  const isWanted = (other: ParsedTag): boolean =>
    range === undefined ? isAsPrecise(other) : termsOf(range).every((term) => satisfies(other.version, term));
  return tags
    .flatMap((tag) => {
      const other = parseTag(tag);
      const isLater = other?.form === own.form && other.stage >= own.stage && compareTags(other, own) > 0;
      return isLater && isWanted(other) ? { tag, ...other } : [];
    })
    .sort((a, b) => compareTags(b, a) || Number(isAsPrecise(b)) - Number(isAsPrecise(a)))
    .map(({ tag }) => tag);
}

function satisfies(version: Version, term: string): boolean {
  const [, operator = '', numbers] = termPattern.exec(term.replace(/\s+/, '')) ?? [];
  if (numbers === undefined) return term === '*';
  const bound = numbersIn(numbers);
  const order = compareVersions(version, bound, bound.length);
  if (operator !== '^' && operator !== '~')
    return order === 0 ? operator !== '<' && operator !== '>' : operator.startsWith(order < 0 ? '<' : '>');
  // `^` fixes the numbers up to the first that is not 0, and `~` the first two.
  const fixed = operator === '~' ? 2 : bound.findIndex((number) => number > 0) + 1 || bound.length;
  return order >= 0 && compareVersions(version, bound, Math.min(fixed, bound.length)) === 0;
}
