// Keeps the texts of commits from deceiving a reader. Apply stores the result, so a change of the rule needs a new feature level.

/**
 * Unusual spaces, line separators, format and control characters, and typographic quotation marks. Joiners and variation selectors
 * behind a letter that is not Latin belong to its script, or to an emoji.
 */
const deceptive =
  /[^\S \t\r\n]|[\p{Zl}\p{Zp}\u034f\u115f\u1160\u2800\u3164\uffa0\u201c-\u201f\u2018-\u201b]|(?!(?<=[^\0-\x7f])[\u200c\u200d])\p{Cf}|(?<![^\0-\x7f])[\ufe00-\ufe0f](?!\u20e3)|[^\P{Cc}\t\r\n]/gu;

export const plainText = (text: string): string => text.replaceAll(deceptive, '').trim();
