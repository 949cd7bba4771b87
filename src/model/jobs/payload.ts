// The input and output of runs: bytes, in a form that JSON can carry.

import type { Payload } from './job-schema.ts';

/** Undefined unless `bytes` are UTF-8. */
export function textOf(bytes: Buffer): string | undefined {
  const text = bytes.toString();
  return Buffer.from(text).equals(bytes) ? text : undefined;
}

/** Text stays readable, unless the escapes of its control characters would more than double its size. */
export function payloadOf(bytes: Buffer): Payload {
  const text = textOf(bytes);
  return text !== undefined && JSON.stringify(text).length - '""'.length <= 2 * bytes.length
    ? { data: text }
    : { data: bytes.toString('base64'), encoding: 'base64' };
}

export const payloadBytes = (payload: Payload | undefined): Buffer =>
  Buffer.from(payload?.data ?? '', payload?.encoding);
