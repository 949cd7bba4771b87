// The history of a run: all that clients and the harness observed, as plain data. Checks, figures and the timeline read nothing else.

import type { Call } from './linearizability/settings.ts';
import type { Contents } from './volumes/rows.ts';

/** The monotonic clock of the machine: the same in every process, and untouched by clock faults. */
export const nowMs = (): number => Number(process.hrtime.bigint() / 1_000n) / 1_000;

export interface Span {
  readonly beginMs: number;
  readonly endMs: number;
}

/** `refused`: the request had no effect. `unknown`: it may take effect at any later time, or never. */
export type Outcome = 'ok' | 'refused' | 'unknown';

export interface Attempt extends Span {
  readonly outcome: Outcome;
  /** The server that was asked. */
  readonly url: string;
}

export interface Spec {
  readonly version: string;
  readonly replicas: number;
}

/** A request of a client. */
export type Operation = Attempt &
  (
    | { kind: 'register'; key: string; call: Call | undefined }
    | { kind: 'add'; key: string; version: number | undefined }
    | { kind: 'repeat'; key: string; value: 'first' | 'second'; status: number; version: number | undefined }
    | { kind: 'apply'; spec: Spec }
    | { kind: 'request' }
    | { kind: 'run'; token: string }
    | { kind: 'push'; message: string }
    | { kind: 'take'; message: string | undefined; attempts: number | undefined }
    | { kind: 'ack'; message: string }
  );

type ClientObservation =
  | { kind: 'bookmark'; watcher: string; version: number }
  /** `writes`: as `key=value`. `digest`: of the whole event. */
  | { kind: 'change'; watcher: string; version: number; writes: string; digest: string }
  /** A request to the shared address, on a new connection through the router. */
  | (Span & { kind: 'visit'; error?: string | undefined })
  /** An answer that the API does not promise. */
  | { kind: 'surprise'; atMs: number; text: string };

type HarnessObservation =
  /** From injection to healing. `isTolerable`: writes must go on meanwhile. */
  | (Span & { kind: 'fault'; name: string; target: string; isTolerable: boolean })
  /** From the healing of that fault until the cluster is healthy, or the harness gives up with a `problem`. */
  | (Span & { kind: 'recovery'; name: string; problem?: string })
  | {
      kind: 'role';
      atMs: number;
      peer: string;
      role: 'leader' | 'follower' | 'leaderless' | 'silent';
      term: number;
    }
  | { kind: 'alarm'; atMs: number; peer: string; alarms: string[] }
  | { kind: 'replicas'; atMs: number; node: string; running: string[] }
  /** Whether a phase of the scenario `volumes` was observed immediately before its fault. */
  | { kind: 'aim'; isHit: boolean }
  /** The copy of a holder during a fault. `copiedRows`: those of the last reported copy. */
  | { kind: 'copy'; node: string; found: Contents; copiedRows: number }
  /** The ledger loses its node, and may lose all but `copiedRows`. */
  | { kind: 'failover'; atMs: number; from: string; copiedRows: number }
  /** The nodes whose kernels have the shared address from now on. */
  | { kind: 'holders'; atMs: number; nodes: string[] }
  /**
   * A fault of its holder `node`, until the address has settled. The holder loses it if it `fails`, is `unplugged`, or in a `planned`
   * move. In a `split` it keeps it until the network heals.
   */
  | (Span & {
      kind: 'address';
      expects: 'fails' | 'unplugged' | 'planned' | 'split' | 'stays';
      node: string;
      healedMs: number;
    })
  /** A fault that must cause one incident of `alert`, until its resolution has arrived. */
  | (Span & { kind: 'cause'; alert: string; subject?: string; affects?: string; healedMs: number })
  /** The webhook of the scenario `alerts` has received it. */
  | {
      kind: 'message';
      atMs: number;
      id: string;
      alert: string;
      subject: string;
      state: 'firing' | 'resolved';
      summary: string;
      affected: string[];
    }
  | { kind: 'leader-kill'; atMs: number }
  /** A process ended by itself, or did not stop cleanly. */
  | { kind: 'exit'; atMs: number; program: string; status: string; lastLine: string }
  /** The harness could not carry out its plan. */
  | { kind: 'aborted'; atMs: number; text: string };

/** Collected after the last fault has healed. */
type FinalObservation =
  | {
      kind: 'settings';
      peer: string;
      items: Record<string, { value: string; version: number; generation: number }>;
    }
  | { kind: 'audit'; isComplete: boolean; writes: Record<string, number> }
  | { kind: 'state'; peer: string; source: 'memory' | 'disk'; index: number; hash: string }
  /** `processes`: as the operating system lists them. `answers`: of the proxy of each node. */
  | { kind: 'services'; stored: Spec; processes: string[]; answers: string[] }
  | { kind: 'result'; token: string; state: string }
  | { kind: 'execution'; token: string }
  | (Span & { kind: 'singleton'; process: string })
  /** A process of the ledger. `rows`: in the volumes after its last write. */
  | (Span & { kind: 'writer'; process: string; found: Contents; rows: number })
  | { kind: 'drained' }
  | { kind: 'log'; file: string; line: string };

export type Entry = Readonly<Operation | ClientObservation | HarnessObservation | FinalObservation>;
export type History = readonly Entry[];
export type EntryOf<Kind extends Entry['kind']> = Extract<Entry, { kind: Kind }>;

export const only = <Kind extends Entry['kind']>(history: History, ...kinds: Kind[]): EntryOf<Kind>[] =>
  history.filter((entry): entry is EntryOf<Kind> => kinds.includes(entry.kind as Kind));

export const operationsOf = (history: History): Operation[] => history.filter((entry) => 'outcome' in entry);

export const isOk = ({ outcome }: Attempt): boolean => outcome === 'ok';

export function groupBy<T, Key>(items: readonly T[], keyOf: (item: T) => Key): Map<Key, [T, ...T[]]> {
  const groups = new Map<Key, [T, ...T[]]>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    if (group === undefined) groups.set(keyOf(item), [item]);
    else group.push(item);
  }
  return groups;
}

/** The longest part of `span` in which none of `attempts` succeeded. */
export function longestGapMs(attempts: readonly Attempt[], span: Span): number {
  const moments = attempts.filter((one) => isOk(one) && one.endMs > span.beginMs && one.endMs < span.endMs);
  return [...moments, span]
    .map(({ endMs }) => endMs)
    .sort((a, b) => a - b)
    .reduce((longest, ms, i, all) => Math.max(longest, ms - (all[i - 1] ?? span.beginMs)), 0);
}

export const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
