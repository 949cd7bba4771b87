// Replaces secrets in texts. Those of the cluster are in plain text only in a short process (masker-main.ts).
//
// M1. A secret is found as it is, in base64 and in hex, and behind the escapes of URLs and JSON. The text is decoded for that, since encoders
//     disagree about what they escape.
// M2. A program may print a part of a secret: one of its lines, the value of `NAME=VALUE`, or the password of a URL.
// M3. Length limits cut secrets. Any piece of `pieceBytes` is masked, and at the edge of a line any end of `edgeBytes`.
// M4. A match that is only a part of a public text stays, such as the password `postgres` in the image `postgres:16`. That text does not
//     come from the secret, and `***:16` would reveal it. A match that is the whole text is masked, since it may be the secret.
// M5. A short match takes the rest of its word with it, since `***ql` would reveal it, too.
//
// Strings here have one character for each byte.

import { cutMark } from '../logs/cut.ts';

const mark = '***';
const pieceBytes = 12;
const edgeBytes = 4;
/** On each side of a match (M5). */
const wordBytesMax = 32;
/** Shorter lines and values of a larger secret, such as `true`, are no secrets by themselves. */
const partBytesMin = 6;

/** A decoded text. `offsets`: where each of its bytes begins in the original, and where the last one ends. */
interface View {
  readonly text: string;
  readonly offsets: readonly number[];
}

type Range = readonly [from: number, to: number];

const toLatin1 = (text: string): string => Buffer.from(text).toString('latin1');
/** Forms encode a space as a plus. */
const withoutPlus = (text: string): string => text.replaceAll('+', ' ');

/** What is searched for: needles shorter than a piece, the pieces of the others, and the ends of all (M3). */
interface Needles {
  readonly short: readonly string[];
  readonly pieces: ReadonlySet<string>;
  readonly heads: ReadonlySet<string>;
  readonly tails: ReadonlySet<string>;
}

export type Masker = (text: string) => string;

/** Prepares the search once, for any number of texts. */
export function maskerOf(secrets: readonly Buffer[], publicTexts: readonly string[] = []): Masker {
  const needles = indexOf([...new Set(secrets.flatMap(needlesOf))]);
  return (text) => masked(text, needles, publicTexts);
}

export const mask = (text: string, secrets: readonly Buffer[], publicTexts?: readonly string[]): string =>
  maskerOf(secrets, publicTexts)(text);

function masked(text: string, needles: Needles, publicTexts: readonly string[]): string {
  const bytes = toLatin1(text);
  // Most lines of a log have neither an escape nor a match.
  if (!/[\\%]/.test(bytes) && rangesIn(withoutPlus(bytes), needles).next().done === true) return text;
  const plain: View = { text: bytes, offsets: Array.from({ length: bytes.length + 1 }, (_, at) => at) };
  const unescaped = withoutBackslashes(plain);
  const views = [
    plain,
    unescaped,
    withoutBackslashes(unescaped),
    withoutPercents(plain),
    withoutPercents(unescaped),
  ];
  const isSecret = new Uint8Array(bytes.length);
  for (const view of new Map(views.map((one) => [one.text, one])).values()) {
    for (const [from, to] of rangesIn(withoutPlus(view.text), needles)) {
      isSecret.fill(1, view.offsets[from], view.offsets[to]);
    }
  }
  adjustMatches(isSecret, bytes, publicTexts);
  const replaced = bytes.replaceAll(/[^]/g, (byte, at: number) => {
    if (isSecret[at] === 0) return byte;
    return isSecret[at - 1] === 1 ? '' : mark;
  });
  return Buffer.from(replaced, 'latin1').toString();
}

/** M4, M5. Matches that touch count as one, so no piece of a longer secret is spared. */
function adjustMatches(isSecret: Uint8Array, bytes: string, publicTexts: readonly string[]): void {
  const places = publicTexts.filter(Boolean).flatMap((one) => Array.from(occurrences(bytes, toLatin1(one))));
  const words: Range[] = [];
  for (let from = isSecret.indexOf(1); from !== -1;) {
    const gap = isSecret.indexOf(0, from);
    const to = gap === -1 ? isSecret.length : gap;
    const isPart = ([start, end]: Range): boolean => start <= from && to <= end && end - start > to - from;
    if (places.some(isPart)) isSecret.fill(0, from, to);
    else if (to - from < pieceBytes) words.push(wordAround(bytes, [from, to]));
    from = isSecret.indexOf(1, to);
  }
  for (const word of words) isSecret.fill(1, ...word);
}

function wordAround(text: string, [from, to]: Range): Range {
  const isInWord = (at: number): boolean => /[\w-]/.test(text[at] ?? '');
  let [start, end] = [from, to];
  while (from - start < wordBytesMax && isInWord(start - 1)) start -= 1;
  while (end - to < wordBytesMax && isInWord(end)) end += 1;
  return [start, end];
}

/** Lists the texts to search for: the secret, its parts and their encodings (M1, M2). */
function needlesOf(secret: Buffer): readonly string[] {
  const whole = toLatin1(secret.toString().trim()); // Output that is not UTF-8 was decoded in the same way.
  const lines = whole.split(/[\r\n]+/).map((line) => line.replace(/^[ \t]+|[ \t]+$/g, ''));
  const values = [
    /:\/\/[^:/@ \n]*:([^ \n]+)@/g,
    /^[\w .-]+[=:] *["']?(.*?)["']?$/gm,
    /": *"((?:[^"\\]|\\.)*)"/g,
  ]
    .flatMap((pattern) => Array.from(whole.matchAll(pattern)))
    .map(([, value = '']) => value);
  const parts = [...lines, ...values].filter((part) => part.length >= partBytesMin);
  const encoded = [secret, ...[whole, ...values].map((one) => Buffer.from(one, 'latin1'))]
    .flatMap(encodingsOf)
    .filter((one) => one.length >= partBytesMin);
  return [whole, ...parts, ...encoded].filter((needle) => needle !== '').map(withoutPlus);
}

/** Within a longer text, as in `USER:PASSWORD`, base64 has three forms, each without the characters that its neighbours share. */
function encodingsOf(bytes: Buffer): readonly string[] {
  const shifted = (['base64', 'base64url'] as const).flatMap((encoding) =>
    [0, 1, 2].map((shift) => {
      const text = Buffer.concat([Buffer.alloc(shift), bytes]).toString(encoding);
      return text.slice(Math.ceil((shift * 4) / 3), Math.floor(((shift + bytes.length) * 4) / 3));
    }),
  );
  const hex = bytes.toString('hex');
  return [bytes.toString('base64'), ...shifted, hex, hex.toUpperCase()];
}

function indexOf(needles: readonly string[]): Needles {
  const [pieces, heads, tails] = [new Set<string>(), new Set<string>(), new Set<string>()];
  for (const needle of needles) {
    for (let at = 0; at + pieceBytes <= needle.length; at += 1) pieces.add(needle.slice(at, at + pieceBytes));
    for (let length = edgeBytes; length < pieceBytes; length += 1) {
      heads.add(needle.slice(0, length));
      tails.add(needle.slice(-length));
    }
  }
  return { short: needles.filter(({ length }) => length < pieceBytes), pieces, heads, tails };
}

/** Finds the secrets in `text`, also those that a length limit has cut (M3). */
function* rangesIn(text: string, { short, pieces, heads, tails }: Needles): Generator<Range> {
  for (const needle of short) yield* occurrences(text, needle);
  for (let at = 0; at + pieceBytes <= text.length; at += 1)
    if (pieces.has(text.slice(at, at + pieceBytes))) yield [at, at + pieceBytes];
  const cuts = ['\n', cutMark, toLatin1('…'), toLatin1('\ufffd')].flatMap((cut) =>
    Array.from(occurrences(text, cut)),
  );
  for (const [end, start] of [[text.length, 0] as const, ...cuts]) {
    for (let length = edgeBytes; length < pieceBytes; length += 1) {
      if (end >= length && heads.has(text.slice(end - length, end))) yield [end - length, end];
      if (start + length <= text.length && tails.has(text.slice(start, start + length)))
        yield [start, start + length];
    }
  }
}

function* occurrences(text: string, needle: string): Generator<Range> {
  for (let at = text.indexOf(needle); at !== -1; at = text.indexOf(needle, at + 1))
    yield [at, at + needle.length];
}

const withoutPercents = (view: View): View =>
  decode(view, /%[\da-f]{2}/gi, (escape) => String.fromCharCode(Number.parseInt(escape.slice(1), 16)));

const controls: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };

const withoutBackslashes = (view: View): View =>
  decode(view, /\\ud[89ab][\da-f]{2}\\u[\da-f]{4}|\\u[\da-f]{4}|\\x[\da-f]{2}|\\./gi, (escape) => {
    if (escape.length === 2) return controls[escape.slice(1)] ?? escape.slice(1);
    const codes = escape
      .split('\\')
      .slice(1)
      .map((digits) => Number.parseInt(digits.slice(1), 16));
    return escape.length === 4 ? String.fromCharCode(...codes) : toLatin1(String.fromCharCode(...codes));
  });

function decode(view: View, escapes: RegExp, meaningOf: (escape: string) => string): View {
  const offsets: number[] = [];
  let done = 0;
  const text = view.text.replaceAll(escapes, (escape, at: number) => {
    const meaning = meaningOf(escape);
    offsets.push(...view.offsets.slice(done, at), ...Array.from(meaning, () => view.offsets[at] ?? 0));
    done = at + escape.length;
    return meaning;
  });
  return { text, offsets: [...offsets, ...view.offsets.slice(done)] };
}
