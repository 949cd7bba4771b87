// A peer's own steps while its cluster is being locked: it installs its credentials and moves its links to
// TLS.
// V1. The leader closes its plain-text links one at a time, each once the previous one is up again, so it
//     keeps its quorum and no follower misses more than a heartbeat. The remaining ones close when the
//     cluster is locked.

import type { Clock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import type { ClusterSecurity } from './cluster-security.ts';
import type { Enrolment } from './enrolment.ts';
import type { Locking } from './locking.ts';
import type { PeerRenewal } from './peer-renewal.ts';

export interface ConversionOptions {
  /** Id of this peer. */
  readonly peer: string;
  readonly security: Pick<ClusterSecurity, 'mode'>;
  readonly enrolment: Pick<Enrolment, 'look'>;
  readonly renewal: Pick<PeerRenewal, 'look'>;
  readonly locking: Pick<Locking, 'isWaiting'>;
  /** Id of the known leader. */
  readonly leader: () => string | null;
  readonly links: {
    /** The peers that are linked, and whether over TLS. */
    links(): ReadonlyMap<string, boolean>;
    renewLink(peer: string): void;
  };
  /** Called when plain text is no longer allowed. */
  readonly onLocked: () => void;
  readonly clock: Clock;
  readonly log: Log;
}

/** Polling interval while the cluster is not being locked, in milliseconds. */
const restingMs = 1_000;

export class Conversion {
  readonly #options: ConversionOptions;
  #mode: ClusterSecurity['mode'];
  #cancelTimer: () => void = () => {};
  #isStopped = false;
  /** V1: the peers whose link was renewed, in order. */
  readonly #renewed = new Set<string>();

  constructor(options: ConversionOptions) {
    this.#options = options;
    this.#mode = options.security.mode;
  }

  start(): void {
    const delayMs = this.#mode === 'converting' ? limits.controlTickMs : restingMs;
    const look = (): void => {
      void this.#look().finally(() => {
        if (!this.#isStopped) this.start();
      });
    };
    this.#cancelTimer = this.#options.clock.after(delayMs, look, 'periodic');
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  async #look(): Promise<void> {
    const { security, enrolment, renewal, onLocked, log } = this.#options;
    const before = this.#mode;
    this.#mode = security.mode;
    if (this.#mode === 'locked' && before !== 'locked') onLocked();
    if (this.#mode === 'converting') this.#renewLink();
    try {
      if (await enrolment.look()) await renewal.look(); // which records it in the cluster
    } catch (error) {
      log({ error: messageOf(error) }, 'this peer cannot install its credentials');
    }
  }

  /** Closes the leader's next plain-text link, once the previous one is up again (V1). */
  #renewLink(): void {
    const { peer, leader, locking, links } = this.#options;
    if (leader() !== peer || locking.isWaiting('peer', peer)) return;
    const standing = links.links();
    const last = [...this.#renewed].at(-1);
    if (last !== undefined && !standing.has(last)) return;
    const next = [...standing].find(
      ([id, isEncrypted]) => !isEncrypted && !this.#renewed.has(id) && !locking.isWaiting('peer', id),
    );
    if (next === undefined) return;
    this.#renewed.add(next[0]);
    links.renewLink(next[0]);
  }
}
