// Compressed variants of a file: precompressed next to it (`app.js.br`, `app.js.gz`), or compressed on the fly.

import type { Transform } from 'node:stream';
import { constants, createBrotliCompress, createGzip } from 'node:zlib';

/** The best one first. */
const encodings = [
  { name: 'br', suffix: '.br' },
  { name: 'gzip', suffix: '.gz' },
] as const;

export type Encoding = (typeof encodings)[number];

/** A smaller file is sent as it is. */
const bytesMin = 1_024;
/** Maximum concurrent compressions. Further files are sent uncompressed, to bound memory and CPU use. */
const compressingMax = 16;

const text =
  /^(?:text\/|application\/(?:[\w.+-]*(?:json|xml|javascript|yaml)|wasm|rtf)|image\/(?:svg|bmp|x-icon)|font\/(?:ttf|otf)|model\/)/;

export const isCompressible = (type: string): boolean => text.test(type);

/** From `Accept-Encoding`. */
export function acceptedIn(header: string | undefined): readonly Encoding[] {
  const parts = (header ?? '').toLowerCase().split(',');
  const isAccepted = (name: string): boolean | undefined => {
    const part = parts.find((one) => one.split(';')[0]?.trim() === name);
    return part === undefined ? undefined : !/;\s*q=0(?:\.0*)?\s*$/.test(part);
  };
  return encodings.filter(({ name }) => isAccepted(name) ?? isAccepted('*') ?? false);
}

let compressing = 0;

/** Undefined: it is sent as it is. */
export function compressorFor({ name }: Encoding, size: number): (() => Transform) | undefined {
  if (size < bytesMin || compressing >= compressingMax) return undefined;
  return () => {
    compressing += 1;
    const made =
      name === 'br'
        ? createBrotliCompress({
            params: {
              [constants.BROTLI_PARAM_QUALITY]: 4,
              [constants.BROTLI_PARAM_LGWIN]: 18,
              [constants.BROTLI_PARAM_SIZE_HINT]: size,
            },
          })
        : createGzip({ level: 6 });
    return made.once('close', () => (compressing -= 1));
  };
}
