// Asks a peer which takeover it follows. The caller verifies the reply's signature, if it acts on it.

import type { LookupFunction } from 'node:net';
import type { Security } from '../../lib/endpoint.ts';
import { parseJson } from '../../lib/json.ts';
import { type TakeoverReply, takeoverReplySchema } from '../../model/takeover-schema.ts';
import type { SignedTakeover } from '../../model/takeover.ts';
import { nodeHttp } from '../net/node-http.ts';

const responseMs = 5_000;

export interface TakeoverCall {
  readonly security: Security | undefined;
  /** The takeover that the caller follows. */
  readonly offered?: SignedTakeover | undefined;
  readonly lookup?: LookupFunction;
  readonly signal?: AbortSignal;
}

/** Undefined if the peer does not respond. */
export async function compareTakeovers(
  target: string,
  { security, offered, lookup, signal }: TakeoverCall,
): Promise<TakeoverReply | undefined> {
  const ending = new AbortController();
  const end = (): void => ending.abort();
  const timer = setTimeout(end, responseMs);
  signal?.addEventListener('abort', end);
  try {
    const { body } = await nodeHttp.text(
      { target, security },
      {
        method: 'POST',
        path: '/api/takeover/compare',
        headers: { 'content-type': 'application/json', connection: 'close' },
        body: JSON.stringify({ offered }),
        signal: ending.signal,
        ...(lookup && { lookup }),
      },
    );
    return takeoverReplySchema.safeParse(parseJson(body)).data;
  } catch {
    return undefined;
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', end);
  }
}
