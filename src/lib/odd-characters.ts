// Finds invisible and look-alike characters. Pasted from web pages, word processors or chats, they break files invisibly, so
// errors and warnings name them.

/**
 * Spaces other than the ordinary one, line separators, format and control characters; typographic quotation marks. Joiners and
 * variation selectors behind a letter that is not Latin belong to its script, or to an emoji.
 */
const odd =
  /[^\S \t\r\n]|[\p{Zl}\p{Zp}\u034f\u115f\u1160\u2800\u3164\uffa0\u201c-\u201f\u2018-\u201b]|(?!(?<=[^\0-\x7f])[\u200c\u200d])\p{Cf}|(?<![^\0-\x7f])[\ufe00-\ufe0f](?!\u20e3)|[^\P{Cc}\t\r\n]/u;
const oddOnes = new RegExp(odd.source, 'gu');

const names: Readonly<Record<string, string>> = {
  '\u00a0': 'a no-break space',
  '\u00ad': 'a soft hyphen',
  '\u200b': 'a zero-width space',
  '\u200c': 'a zero-width non-joiner',
  '\u200d': 'a zero-width joiner',
  '\u2028': 'a line separator',
  '\u2029': 'a paragraph separator',
  '\u202f': 'a narrow no-break space',
  '\u2060': 'a word joiner',
  '\u3000': 'an ideographic space',
  '\ufeff': 'a byte-order mark',
};

export interface OddCharacter {
  /** Zero-based position in the text. */
  readonly index: number;
  readonly character: string;
  /** The plain character that it resembles; empty if it is invisible. */
  readonly meant: string;
  /** `a no-break space (U+00A0)` */
  readonly name: string;
  /** The hint, such as `write an ordinary space`. */
  readonly remedy: string;
  readonly isQuote: boolean;
}

/** The first such character of `text`. */
export function oddCharacterIn(text: string): OddCharacter | undefined {
  const found = odd.exec(text);
  return found === null ? undefined : described(found);
}

/** All of them, in their order. */
export function* oddCharactersIn(text: string): Generator<OddCharacter> {
  for (const found of text.matchAll(oddOnes)) yield described(found);
}

/** `text` as it was probably meant. */
export function withoutOddCharacters(text: string): string {
  return text.replaceAll(oddOnes, '').trim();
}

function described({ 0: character, index }: RegExpExecArray): OddCharacter {
  const isQuote = /[\u2018-\u201f]/u.test(character);
  const isSpace = /[^\S\ufeff\v\f\u2028\u2029]/u.test(character);
  const remedy = isQuote
    ? 'write a straight quotation mark'
    : isSpace
      ? 'write an ordinary space'
      : 'remove it';
  const quote = /[\u2018-\u201b]/u.test(character) ? "'" : '"';
  const meant = isQuote ? quote : isSpace ? ' ' : '';
  return { index, character, meant, name: nameOf(character), remedy, isQuote };
}

function nameOf(character: string): string {
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  return `${names[character] ?? kindOf(character)} (U+${code})`;
}

function kindOf(character: string): string {
  if (/[\u2018-\u201f]/u.test(character)) return 'a typographic quotation mark';
  if (/\p{Cc}/u.test(character)) return 'a control character';
  return /\s/u.test(character) ? 'an unusual space' : 'an invisible character';
}
