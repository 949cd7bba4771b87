// Turns a user's request into a command with an actor and an operation id, so that it is applied once and can be looked
// up later (src/model/records.ts, OperationRow).
//
// O1. Without an `Idempotency-Key`, each request is a separate operation with a random id.
// O2. With one, every peer derives the same id from actor, method, path and key. A digest of the rest of the request
//     detects reuse of the key for a different request.
//
// Once a write has left the window of changes, a repeat with its Idempotency-Key returns the current object, or 404. A repeated
// rejection has the same status and code, but may lack details.

import type { FastifyRequest } from 'fastify';
import { OrionError } from '../../lib/errors.ts';
import { hash128, randomId } from '../../lib/hash.ts';
import { limits } from '../../lib/limits.ts';
import type { CommandBody, Origin } from '../../model/command.ts';
import { otelSetting } from '../../model/otel-options.ts';
import { isZoneName, localTimeZone, timeZoneHeader, unlessUtc } from '../../model/schedule-zones.ts';
import type { Applied } from '../peer/control-plane.ts';
import { callerOf, restrictedRoleOf } from './callers.ts';
import { clientAddressOf } from './client-address.ts';
import type { ApiContext } from './context.ts';
import { commitMsOf } from './deadline.ts';
import { apiLimits } from './limits.ts';
import { type BodyText, queryTextOf } from './request.ts';

const operationKey = Symbol('operation');
type Submitted = FastifyRequest & { [operationKey]?: string };

/** Has the command of `request` applied. Throws MALFORMED for a key that is none, and as `ControlPlane.propose` does. */
export async function submit(context: ApiContext, request: Submitted, body: CommandBody): Promise<Applied> {
  const role = restrictedRoleOf(request.raw);
  const timed = withTimeZone(request, withClientTime(context, request, originOf(request)));
  const origin = role === undefined ? timed : { ...timed, role };
  request[operationKey] = origin.operation;
  const sent = request.body as BodyText | undefined | null;
  const propose = (): Promise<Applied> => context.controlPlane.propose(body, origin, commitMsOf(request));
  const bytes = sent?.text.length ?? 0;
  if (bytes <= apiLimits.inlineBodyChars) return propose();
  return context.largeWrites.run({ bytes, leftMs: commitMsOf(request) }, propose);
}

/** Lets the trace of a deployment start with the client's work, such as an upload. A duration needs no common clock. */
function withClientTime({ viewOf }: ApiContext, { headers, raw }: FastifyRequest, origin: Origin): Origin {
  const text = headers['orion-client-ms'];
  if (typeof text !== 'string' || !/^\d{1,7}$/.test(text)) return origin;
  return viewOf(raw).settings.get(otelSetting) === undefined ? origin : { ...origin, clientMs: Number(text) };
}

/** A client that names none, such as curl, counts as one on this peer's machine. */
function withTimeZone({ headers }: FastifyRequest, origin: Origin): Origin {
  const named = headers[timeZoneHeader];
  const timeZone = unlessUtc(typeof named === 'string' && isZoneName(named) ? named : localTimeZone());
  return timeZone === undefined ? origin : { ...origin, timeZone };
}

/** The operation that `request` was submitted as; undefined when it never came so far. */
export function operationOf(request: Submitted): string | undefined {
  return request[operationKey];
}

/** Throws MALFORMED for an invalid Idempotency-Key. */
export function originOf(request: FastifyRequest): Origin {
  const { method, headers, url } = request;
  const queryAt = url.indexOf('?');
  const wholePath = queryAt < 0 ? url : url.slice(0, queryAt);
  const key = idempotencyKeyOf(request);
  const actor = callerOf(request.raw).name;
  const agent = printable(headers['user-agent'] ?? '').slice(0, limits.operationAgentCharsMax);
  const from = clientAddressOf(request.raw.socket);
  const path = wholePath.slice(0, limits.operationPathCharsMax);
  // In the order in which they are encoded.
  if (key === undefined) return { actor, agent, from, method, operation: randomId(), path }; // O1
  const { operation, bodyDigest, since } = keyed(request, wholePath, key);
  const origin = { actor, agent, bodyDigest, from, method, operation, path };
  return since === undefined ? origin : { ...origin, since };
}

/** Derives the operation from the key, so that every peer gets the same (O2). */
function keyed(
  request: FastifyRequest,
  path: string,
  key: string,
): { readonly operation: string; readonly bodyDigest: string; readonly since: number | undefined } {
  const { method, headers } = request;
  // A digest of a short secret would reveal it.
  const isSecret = path.startsWith('/api/secrets/') || path === '/api/deploy';
  const body = isSecret ? '' : ((request.body as BodyText | null | undefined)?.text ?? '');
  const said = [queryTextOf(request), headers['if-match'] ?? '', headers['if-none-match'] ?? '', body];
  const seen = /^rv:(\d{1,15}):/.exec(key)?.[1];
  return {
    operation: hash128([callerOf(request.raw).name, method, path, key].join('\n')),
    bodyDigest: hash128(said.join('\n')),
    since: seen === undefined ? undefined : Number(seen),
  };
}

/** Throws MALFORMED for anything but 1 to 128 visible characters of ASCII. */
function idempotencyKeyOf({ headers }: FastifyRequest): string | undefined {
  const key = headers['idempotency-key'];
  if (key === undefined) return undefined;
  if (typeof key === 'string' && /^[\x21-\x7e]{1,128}$/.test(key)) return key;
  throw new OrionError('MALFORMED', 'Idempotency-Key must be 1 to 128 visible ASCII characters.');
}

/** Throws MALFORMED for a request with an Idempotency-Key. */
export function keylessOrigin(request: FastifyRequest): Origin {
  if (request.headers['idempotency-key'] !== undefined) {
    throw new OrionError('MALFORMED', 'This request does not support Idempotency-Key.');
  }
  return originOf(request);
}

/** A change of members is remembered as an operation once it is committed, so an unknown outcome can name it. */
export function noteOperation(request: Submitted, { operation }: Origin): void {
  request[operationKey] = operation;
}

/** Header values are bytes; the state keeps text that every peer writes alike. */
const printable = (text: string): string => text.replaceAll(/[^\x20-\x7e]/g, '?');
