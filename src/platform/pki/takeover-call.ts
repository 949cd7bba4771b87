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
}

/** Undefined if the peer does not respond, or is of an earlier release. */
export async function compareTakeovers(
  target: string,
  { security, offered, lookup }: TakeoverCall,
): Promise<TakeoverReply | undefined> {
  try {
    const { body } = await nodeHttp.text(
      { target, security },
      {
        method: 'POST',
        path: '/api/takeover/compare',
        headers: { 'content-type': 'application/json', connection: 'close' },
        body: JSON.stringify({ offered }),
        signal: AbortSignal.timeout(responseMs),
        ...(lookup && { lookup }),
      },
    );
    return takeoverReplySchema.safeParse(parseJson(body)).data;
  } catch {
    return undefined;
  }
}
