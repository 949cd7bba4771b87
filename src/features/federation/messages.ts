// Reads the JSON messages and errors of another cluster, which are untrusted input.

import { z } from 'zod';
import { messageOf } from '../../lib/errors.ts';
import { unknownCa } from '../../model/security/security.ts';
import { federationLimits } from './limits.ts';

/** Undefined if the message is invalid, too large or interrupted. */
export async function readMessage<T>(
  body: AsyncIterable<Uint8Array>,
  schema: z.ZodType<T>,
): Promise<T | undefined> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const chunk of body) {
      bytes += chunk.length;
      if (bytes > federationLimits.messageBytesMax) return undefined;
      chunks.push(chunk);
    }
    return schema.parse(JSON.parse(Buffer.concat(chunks).toString()));
  } catch {
    return undefined;
  }
}

/** The reason in an error response, as a short printable text. */
export async function readReason(
  status: number | undefined,
  body: AsyncIterable<Uint8Array>,
): Promise<string> {
  const problem = await readMessage(body, z.object({ detail: z.string() }));
  return (
    problem?.detail.slice(0, federationLimits.errorCharsMax).replaceAll(/[^ -~]/g, '?') ?? `status ${status}`
  );
}

/** Why a connection to the hub failed. */
export const dialFailureOf = (error: unknown): string =>
  messageOf(error) === unknownCa ? 'its certificate is not signed by the CA of the hub' : messageOf(error);
