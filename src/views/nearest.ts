// Suggests the closest word for a typo.

import { distance } from 'fastest-levenshtein';

/** The one of `words` that is fewest edits away from `text`, if that is at most a third of its letters; ties: the first. */
export function nearest(text: string, words: readonly string[]): string | undefined {
  const wanted = text.toLowerCase();
  let best: { word: string; edits: number } | undefined;
  for (const word of words) {
    const edits = word.startsWith(wanted) && wanted.length >= 2 ? 0.5 : editsBetween(wanted, word);
    if (best === undefined || edits < best.edits) best = { word, edits };
  }
  const allowed = Math.max(1, Math.floor(wanted.length / 3));
  return best !== undefined && best.edits <= allowed ? best.word : undefined;
}

/** `; did you mean "services"?`, or nothing. */
export function didYouMean(text: string, words: readonly string[]): string {
  const word = nearest(text, words);
  return word === undefined ? '' : `; did you mean "${word}"?`;
}

const sortedLetters = (text: string): string => text.split('').toSorted().join('');

/** Swapped letters are one typo. */
const editsBetween = (a: string, b: string): number =>
  Math.min(distance(a, b), sortedLetters(a) === sortedLetters(b) ? 1 : Infinity);
