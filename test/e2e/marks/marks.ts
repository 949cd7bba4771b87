// Marked values: where each may appear, and how to find it in a text, also in common encodings.

import { createPrivateKey, randomBytes } from 'node:crypto';

/** Something that a caller or a mock received. */
export interface Receipt {
  /** A caller, such as `readonly` or `developer via hub`, or a mock, such as `dns`. */
  readonly who: string;
  /** The operation, such as `get /api/runs/{name}`. */
  readonly what: string;
  /** One character for each byte. */
  readonly text: string;
}

export interface Mark {
  readonly name: string;
  readonly bytes: Buffer;
  readonly isAllowed: (receipt: Receipt) => boolean;
  /** Receipts that must have it, as `WHO: WHAT` or `WHO`. They prove that it was there to be found. */
  readonly expected: readonly string[];
}

/** Lower-case letters, so that a program can transform it by changing their case. */
export const newValue = (): string =>
  Array.from(randomBytes(32), (byte) => String.fromCharCode(97 + (byte % 26))).join('');

/** The secret bytes of a stored text: of each private key in it, whose PEM also has public parts, or else the text itself. */
export function secretParts(text: string): readonly Buffer[] {
  const keys = text
    .replaceAll('\\n', '\n')
    .match(/-----BEGIN [A-Z ]*PRIVATE KEY-----[^-]+-----END [A-Z ]+-----/g);
  return (
    keys?.map((pem) => Buffer.from(createPrivateKey(pem).export({ format: 'jwk' }).d ?? '', 'base64url')) ?? [
      Buffer.from(text),
    ]
  );
}

/** Within a longer text, base64 has three forms, each without the characters that its neighbours share. */
function formsOf(bytes: Buffer): readonly string[] {
  const base64 = (['base64', 'base64url'] as const).flatMap((encoding) =>
    [0, 1, 2].map((shift) =>
      Buffer.concat([Buffer.alloc(shift), bytes])
        .toString(encoding)
        .slice(4, -4),
    ),
  );
  const hex = bytes.toString('hex');
  return [...new Set([bytes.toString('latin1'), ...base64, hex, hex.toUpperCase(), bytes.join(',')])];
}

/** The text without escapes and line breaks, and what its runs of base64 decode to. */
function readingsOf(text: string): string {
  const plain = (encoded: string): string =>
    encoded
      .replaceAll(/(?:%|\\u00|\\x)([\da-f]{2})/gi, (_escape, code: string) =>
        String.fromCharCode(Number.parseInt(code, 16)),
      )
      .replaceAll(/\\+[rn]|[\r\n]/g, '');
  const runs = plain(text).match(/[\w+/-]{40,}/g) ?? [];
  return [text, plain(text), ...runs.map((run) => plain(Buffer.from(run, 'base64').toString('latin1')))].join(
    '\0',
  );
}

/** Each mark with the receipts that have it. */
export function search(
  marks: readonly Mark[],
  receipts: readonly Receipt[],
): ReadonlyMap<Mark, readonly Receipt[]> {
  const forms = marks.map((mark) => ({ mark, needles: formsOf(mark.bytes) }));
  const found = new Map(marks.map((mark): [Mark, Receipt[]] => [mark, []]));
  const known = new Map<string, readonly Mark[]>();
  for (const receipt of receipts) {
    let present = known.get(receipt.text);
    if (present === undefined) {
      const readings = readingsOf(receipt.text);
      present = forms
        .filter(({ needles }) => needles.some((one) => readings.includes(one)))
        .map(({ mark }) => mark);
      known.set(receipt.text, present);
    }
    for (const mark of present) found.get(mark)?.push(receipt);
  }
  return found;
}
