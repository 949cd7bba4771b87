// Registers: all lanes of all clients read, write, compare-and-set and delete the same key at the same moment.
// It works with any store that has versions: only `RegisterStore` knows the protocol.
//
// A write with an unknown outcome may take effect at any time, which doubles the search of the checker. So keys are short-lived, and a
// client only reads a key on which it has left a few such writes.

import { type Attempt, nowMs } from '../history.ts';
import type { Call, Condition } from '../linearizability/settings.ts';
import type { Client, Workload } from './client.ts';

const periodMs = 500;
const burst = 2;
const liveKeys = 3;
const keyLifePeriods = 15;
const unknownWritesMax = 2;

type RegisterRequest =
  | { readonly kind: 'read' }
  | { readonly kind: 'put'; readonly condition: Condition; readonly value: string }
  | { readonly kind: 'delete'; readonly condition: Condition };

/** Sends one request to the server at `url`, once. `call` is the answer, if the outcome is `ok`. */
export type RegisterStore = (
  client: Client,
  url: string,
  key: string,
  request: RegisterRequest,
) => Promise<{ readonly attempt: Attempt; readonly call?: Call }>;

interface Knowledge {
  readonly versions: number[];
  unknownWrites: number;
}

export const registersIn =
  (store: RegisterStore): Workload =>
  (client) => {
    const keys = new Map<string, Knowledge>();
    const act = async (url: string): Promise<void> => {
      const period = Math.round((nowMs() * client.options.rate) / periodMs);
      const key = `register-${Math.floor(period / keyLifePeriods)}-${period % liveKeys}`;
      const known = keys.get(key) ?? { versions: [], unknownWrites: 0 };
      keys.set(key, known);
      for (let i = 0; i < burst; i += 1) {
        const request = draw(client, known);
        const { attempt, call = pendingCall(request, attempt) } = await store(client, url, key, request);
        client.record({ kind: 'register', ...attempt, key, call });
        if (attempt.outcome === 'unknown' && call !== undefined) known.unknownWrites += 1;
        const version =
          call?.kind === 'read' ? call.seen?.version : call?.kind === 'put' ? call.version : undefined;
        if (version !== undefined) known.versions.push(version);
      }
    };
    return client.perPeer((peer) => client.every(periodMs, () => act(peer())));
  };

function draw(client: Client, { versions, unknownWrites }: Knowledge): RegisterRequest {
  const dice = client.prng.int({ from: 0, to: 100 });
  if (dice < 40 || unknownWrites >= unknownWritesMax) return { kind: 'read' };
  const version = versions.at(client.prng.chance(0.7) ? -1 : -2);
  const compared: Condition = version === undefined ? { kind: 'none' } : { kind: 'version', version };
  const value = client.unique();
  if (dice < 55) return { kind: 'put', condition: { kind: 'none' }, value };
  if (dice < 80) return { kind: 'put', condition: compared, value };
  if (dice < 86) return { kind: 'put', condition: { kind: 'absent' }, value };
  return { kind: 'delete', condition: dice < 94 ? { kind: 'none' } : compared };
}

/** The effect that a request without an answer may still have. */
function pendingCall(request: RegisterRequest, { outcome }: Attempt): Call | undefined {
  if (outcome === 'refused' || request.kind === 'read') return undefined;
  return request.kind === 'put' ? { ...request, version: undefined } : request;
}
