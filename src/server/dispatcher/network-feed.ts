// Sends agents the rows that their proxies need (network.ts): first all of them, then changes.
// Owns: the rows as last sent, and which sessions have them.
// F1. Changes are batched briefly, and serialised once for all sessions. A change that requests wait for
//     flushes the batch.
// F2. A session under backpressure gets no further changes. Once it drains, it gets all rows.
// F3. An agent that already has these rows from the previous leader gets none of them.
// F4. The longer a broadcast takes, the longer the next changes are batched, to leave the leader time for
//     other work. Proxies still learn that a replica is leaving before it gets its stop signal.

import type { Clock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import type { Pacer } from '../../lib/pacer.ts';
import {
  ambassadorsKey,
  composeKey,
  type NetworkKey,
  networksKey,
  portsKey,
  segmentsKey,
} from '../../model/network/network-rows.ts';
import { proxySetting } from '../../model/network/setting-names.ts';
import type { AgentDown, SetVersion } from '../../protocol/agent/agent.ts';
import { digestOfRows } from '../../protocol/agent/network-digest.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import type { RowChange, SecurityView } from '../state/view.ts';
import { dispatcherLimits } from './limits.ts';
import { type GatewayRow, isAwaited, keysOfChange, memberKeys, networkKeys, networkRow } from './network.ts';
import type { Session } from './session.ts';

type Recipient = Pick<Session, 'network' | 'isWritable' | 'sendText'>;
type NetworkMessage = Extract<AgentDown, { type: 'network' }>;

interface FeedOptions {
  readonly pacer: Pacer;
  readonly controlPlane: Pick<ControlPlane, 'view' | 'epoch' | 'controlTerm' | 'peerApis'>;
  readonly clock: Clock;
  readonly gatewayRow?: GatewayRow;
}

/** F4. The pause is so many times as long, up to this many milliseconds. */
const pauseFactor = 10;
const pauseMaxMs = 250;

export class NetworkFeed {
  readonly #options: FeedOptions;
  /** JSON texts by key; undefined before the first session. */
  #rows: Map<string, string> | undefined;
  /** The message and digest for all of `#rows`, built on demand. */
  #whole: { readonly message: Buffer; readonly digest: string } | undefined;
  #version: SetVersion = { epoch: 0, term: 0, version: 0 };
  readonly #touched = new Set<NetworkKey>();
  /** Sessions that have `#rows`. */
  readonly #current = new Set<Recipient>();
  /** Sessions that get all rows next. */
  readonly #behind = new Set<Recipient>();
  #cancel: (() => void) | undefined;
  /** A broadcast is in progress, a few sessions at a time (G6 of dispatcher.ts). */
  #isSending = false;
  #notBeforeMs = 0;
  /** The records from which the rows of members were last derived. */
  #security: SecurityView | undefined;

  constructor(options: FeedOptions) {
    this.#options = options;
  }

  begin(session: Recipient): void {
    this.#behind.add(session);
    this.#pumpLater();
  }

  end(session: Recipient): void {
    this.#behind.delete(session);
    this.#current.delete(session);
  }

  onChanges(changes: readonly RowChange[]): void {
    if (this.#rows === undefined) return;
    for (const change of changes) for (const key of keysOfChange(change)) this.#touched.add(key);
    this.#touchMembers();
    if (changes.some(isAwaited)) {
      this.#cancel?.();
      this.#cancel = undefined;
      this.#pumpLater(0); // F1
    } else if (this.#touched.size > 0) this.#pumpLater();
  }

  /** Checks the rows that depend on the members or the cluster's keys, which change without an object. */
  poll(): void {
    if (this.#rows === undefined) return;
    const { settings, level } = this.#options.controlPlane.view;
    // An app also stops being privileged when the last replica of such a revision ends.
    for (const key of ['api/peers', 'keys/all', networksKey] as const)
      if (this.#rows.has(key)) this.#touched.add(key);
    if (!this.#rows.has('trust/proxies') && settings.get(proxySetting) !== undefined)
      this.#touched.add('trust/proxies');
    if (!this.#rows.has(portsKey) && level >= 6) this.#touched.add(portsKey).add(composeKey).add(networksKey);
    this.#touchMembers();
    if (this.#touched.size > 0) this.#pumpLater();
  }

  /** Credentials are no objects, so they are not among the changes. */
  #touchMembers(): void {
    const { view } = this.#options.controlPlane;
    const { security } = view;
    if (security.cluster === undefined || this.#security === security) return;
    this.#security = security;
    const sent = [...(this.#rows?.keys() ?? [])].filter((key) => key.startsWith('member/')) as NetworkKey[];
    for (const key of [...sent, ...memberKeys(view), networksKey] as const) this.#touched.add(key);
  }

  /** The control term has changed. */
  reset(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#rows = undefined;
    this.#whole = undefined;
    this.#touched.clear();
    this.#current.clear();
    this.#behind.clear();
  }

  #pumpLater(delayMs: number = dispatcherLimits.networkCollectMs): void {
    if (this.#isSending) return; // The broadcast schedules the next one.
    const { clock } = this.#options;
    const earliestMs = this.#notBeforeMs - clock.monotonicMs();
    this.#cancel ??= clock.after(Math.max(delayMs, earliestMs), () => {
      this.#cancel = undefined;
      this.#pump();
    });
  }

  #pump(): void {
    const { controlPlane, clock, pacer } = this.#options;
    const term = controlPlane.controlTerm();
    if (term === undefined) return this.#pumpLater(limits.leaderRetryMs); // S1 of session.ts
    const startMs = clock.monotonicMs();
    const changed = this.#takeChanges();
    if (changed.size > 0 || this.#version.term !== term) {
      this.#whole = undefined;
      this.#version = { epoch: controlPlane.epoch, term, version: controlPlane.view.appliedIndex };
    }
    this.#isSending = true;
    if (changed.size > 0) {
      const message = textOf(this.#version, false, changed);
      for (const session of this.#current) pacer.take(() => this.#sendChange(session, message));
    }
    for (const session of this.#behind) pacer.take(() => this.#sendAll(session));
    pacer.take(() => {
      this.#isSending = false;
      const endMs = clock.monotonicMs();
      this.#notBeforeMs = endMs + Math.min((endMs - startMs) * pauseFactor, pauseMaxMs);
      if (this.#behind.size + this.#touched.size > 0) this.#pumpLater();
    });
  }

  /** Rows that differ from those last sent. */
  #takeChanges(): ReadonlyMap<string, string> {
    const { view } = this.#options.controlPlane;
    const peerApis = this.#options.controlPlane.peerApis();
    const keys = new Set(this.#rows === undefined ? networkKeys(view) : this.#touched);
    const rows = (this.#rows ??= new Map());
    const changed = new Map<string, string>();
    for (const key of keys) {
      const row = networkRow(key, view, peerApis, this.#options.gatewayRow);
      const text = row === undefined ? undefined : JSON.stringify(row);
      if (key === networksKey) keys.add(ambassadorsKey); // It follows from the same changes.
      if (text === rows.get(key)) continue;
      if (text === undefined) rows.delete(key);
      else rows.set(key, text);
      changed.set(key, text ?? 'null');
      // They decide which ports services open, and to whom.
      if (key === networksKey) keys.add(segmentsKey);
      if (key === networksKey || key === segmentsKey)
        for (const { metadata } of view.services.values()) keys.add(`service/${metadata.name}`);
    }
    this.#touched.clear();
    return changed;
  }

  #sendChange(session: Recipient, message: Buffer): void {
    if (!this.#current.has(session)) return;
    if (session.isWritable) return session.sendText(message);
    this.#current.delete(session); // F2
    session.network = undefined;
    this.#behind.add(session);
  }

  #sendAll(session: Recipient): void {
    if (!this.#behind.has(session) || !session.isWritable) return;
    const rows = this.#rows ?? new Map<string, string>();
    this.#whole ??= { message: textOf(this.#version, true, rows), digest: digestOfRows(rows) };
    const { message, digest } = this.#whole;
    const isKnown = session.network === digest; // F3
    this.#behind.delete(session);
    this.#current.add(session);
    session.sendText(isKnown ? textOf(this.#version, false, new Map()) : message);
  }
}

/** The text of a message. */
function textOf(version: SetVersion, complete: boolean, rows: ReadonlyMap<string, string>): Buffer {
  const type: NetworkMessage['type'] = 'network';
  const head = JSON.stringify({ type, version, complete });
  const members = [...rows].map(([key, text]) => `${JSON.stringify(key)}:${text}`);
  return Buffer.from(`${head.slice(0, -1)},"rows":{${members.join(',')}}}`);
}
