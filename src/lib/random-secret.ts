// Random values for passwords and keys. Uses Web Crypto, so it runs in browsers, too.

export interface RandomRecipe {
  /** The number of letters and digits; with `encoding`, of bytes. */
  readonly random: number;
  readonly encoding?: 'hex' | 'base64' | undefined;
}

export const randomLengths = { min: 8, max: 1_024, default: 32 } as const;

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
/** Bytes from here on would favour the first letters. */
const biasedFrom = 256 - (256 % alphabet.length);

const randomBytes = (count: number): number[] => [...crypto.getRandomValues(new Uint8Array(count))];

export function randomSecret({ random, encoding }: RandomRecipe): string {
  if (encoding === 'base64') return btoa(String.fromCodePoint(...randomBytes(random)));
  if (encoding === 'hex')
    return randomBytes(random)
      .map((byte) => byte.toString(16).padStart(2, '0'))
      .join('');
  let text = '';
  while (text.length < random) {
    for (const byte of randomBytes(random - text.length))
      if (byte < biasedFrom) text += alphabet.charAt(byte % alphabet.length);
  }
  return text;
}
