// Alarms: this peer's problems, and known problems of other peers. Any peer can list all alarms.
// Owns: the active alarms, and their exchange between peers. Does not own: the consequences of an alarm.
// A1. There is at most one alarm per kind and peer. It is active until the peer that raised it clears it.
// A2. This peer sends all its alarms to every linked peer on each change and when a link comes up, and
//     retries while the link does not accept them.
// A3. Alarms of other peers count only while those are linked, because no other peer could clear them.

import type { PeerId, StoreId } from '../../../raft/types.ts';
import type { Clock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import { peerLimits } from './limits.ts';
import type { Alarm, PeerMessage } from './ports.ts';

/** Messages of the alarms that a peer raises about itself. */
export const ownAlarmMessages = {
  corruption:
    'Its disk lost entries that it may have acknowledged: it neither votes nor counts towards a quorum until the leader has repaired ' +
    'its log. Check the disk.',
  'disk-full': 'Its disk is full: it accepts only the changes that free space. Free up space on that disk.',
  'disk-stalled':
    'A write to its log is taking too long: if it is the leader, it transfers leadership. Check the disk.',
} as const;

export interface AlarmsOptions {
  readonly clock: Clock;
  /** The peers that this peer has links to. */
  readonly linked: () => readonly StoreId[];
  readonly send: (to: StoreId, message: PeerMessage) => boolean;
  readonly logger: Log;
}

export class Alarms {
  readonly #options: AlarmsOptions;
  /** Raised here, by kind and peer. */
  readonly #own = new Map<string, Alarm>();
  readonly #received = new Map<StoreId, readonly Alarm[]>();
  /** Peers whose link rejected the last send, each with a function that cancels the retry. */
  readonly #retries = new Map<StoreId, () => void>();

  constructor(options: AlarmsOptions) {
    this.#options = options;
  }

  /** Raises an alarm whose message says what happened and what to do. Without a message, clears it. */
  set(kind: Alarm['kind'], peer: PeerId, message: string | undefined): void {
    const key = keyOf({ kind, peer });
    const before = this.#own.get(key);
    if (before?.message === message) return;
    const { clock, logger } = this.#options;
    if (message === undefined) {
      this.#own.delete(key);
      logger({ alarm: kind, peer }, 'alarm cleared');
    } else {
      const sinceMs = before?.sinceMs ?? Math.floor(clock.wallMs());
      this.#own.set(key, { kind, peer, message: message.slice(0, limits.linkTextCharsMax), sinceMs });
      logger({ alarm: kind, peer, what: message }, 'alarm raised');
    }
    for (const storeId of this.#options.linked()) this.#send(storeId);
  }

  onLinkUp(storeId: StoreId): void {
    this.#send(storeId);
  }

  /** Sends all alarms of this peer, and retries while the link does not accept them (A2). */
  #send(storeId: StoreId): void {
    this.#cancelRetry(storeId);
    const { send, clock, linked } = this.#options;
    if (send(storeId, { kind: 'alarms', alarms: [...this.#own.values()] })) return;
    const again = (): void => {
      this.#retries.delete(storeId);
      if (linked().includes(storeId)) this.#send(storeId);
    };
    this.#retries.set(storeId, clock.after(peerLimits.alarmRetryMs, again));
  }

  onMessage(from: StoreId, alarms: readonly Alarm[]): void {
    this.#received.set(from, alarms);
  }

  /** Forgets the alarms of that peer, because no other peer could clear them (A3). */
  onLinkDown(storeId: StoreId): void {
    this.#received.delete(storeId);
    this.#cancelRetry(storeId);
  }

  #cancelRetry(storeId: StoreId): void {
    this.#retries.get(storeId)?.();
    this.#retries.delete(storeId);
  }

  /** Whether an alarm of that kind is active for any peer. Called for each entry. */
  isActive(kind: Alarm['kind']): boolean {
    for (const alarm of this.#own.values()) if (alarm.kind === kind) return true;
    for (const alarms of this.#received.values())
      if (alarms.some((alarm) => alarm.kind === kind)) return true;
    return false;
  }

  /** One alarm per kind and peer, preferring local ones, sorted by peer. */
  list(): readonly Alarm[] {
    const all = new Map<string, Alarm>();
    for (const alarm of [...[...this.#received.values()].flat(), ...this.#own.values()]) {
      all.set(keyOf(alarm), alarm);
    }
    return [...all.keys()].toSorted().flatMap((key) => all.get(key) ?? []);
  }
}

const keyOf = ({ peer, kind }: Pick<Alarm, 'kind' | 'peer'>): string => `${peer} ${kind}`;
