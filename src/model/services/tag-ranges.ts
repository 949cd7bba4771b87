// Versions in the tags of images, and ranges of them as npm writes them: `^2`, `~2.1`, `2.x` or `>=2.1 <4`. Loads without zod.
//
// Why not a library for semantic versions: tags have one to four numbers, and their suffix names a variant, not a prerelease.

type Version = readonly number[];

const tagPattern = /^(v?)(\d{1,9}(?:\.\d{1,9}){0,3})(-.+)?$/;
const termPattern = /^(\^|~|[<>]=?|=|)v?(\d{1,9}(?:\.\d{1,9}){0,3})(?:\.[x*]){0,2}$/;

const termsOf = (range: string): readonly string[] => range.trim().split(/(?<![<>=])\s+/);

export const isTagRange = (range: string): boolean =>
  termsOf(range).every((term) => term === '*' || termPattern.test(term.replace(/\s+/, '')));

/** The highest of `tags` that is in `range`, is above `current`, and has its prefix and suffix. Otherwise `current`. */
export function highestTag(current: string, tags: Iterable<string>, range: string): string {
  const own = parseTag(current);
  if (own === undefined) return current;
  let best = { tag: current, version: own.version };
  for (const tag of tags) {
    const other = parseTag(tag);
    if (other?.variant !== own.variant || compare(other.version, best.version) <= 0) continue;
    if (termsOf(range).every((term) => satisfies(other.version, term))) best = { tag, ...other };
  }
  return best.tag;
}

function parseTag(tag: string): { readonly version: Version; readonly variant: string } | undefined {
  const [, prefix, numbers, suffix = ''] = tagPattern.exec(tag) ?? [];
  return numbers === undefined ? undefined : { version: versionOf(numbers), variant: `${prefix} ${suffix}` };
}

const versionOf = (numbers: string): Version => numbers.split('.').map(Number);

/** Compares the first `length` numbers. A missing one counts as 0. */
function compare(a: Version, b: Version, length = Math.max(a.length, b.length)): number {
  for (let at = 0; at < length; at++) if ((a[at] ?? 0) !== (b[at] ?? 0)) return (a[at] ?? 0) - (b[at] ?? 0);
  return 0;
}

function satisfies(version: Version, term: string): boolean {
  const [, operator = '', numbers] = termPattern.exec(term.replace(/\s+/, '')) ?? [];
  if (numbers === undefined) return term === '*';
  const bound = versionOf(numbers);
  const order = compare(version, bound, bound.length);
  if (operator !== '^' && operator !== '~')
    return order === 0 ? operator !== '<' && operator !== '>' : operator.startsWith(order < 0 ? '<' : '>');
  // `^` fixes the numbers up to the first that is not 0, and `~` the first two.
  const fixed = operator === '~' ? 2 : bound.findIndex((number) => number > 0) + 1 || bound.length;
  return order >= 0 && compare(version, bound, Math.min(fixed, bound.length)) === 0;
}
