// Makes a witness that leads hand the leadership to another voter.
//
// H1. The successor is no witness, has a working disk, and has kept up with the log for `settleMs`. Without one, the witness leads on.
// H2. Each attempt doubles the pause before the next, so a successor that cannot keep the leadership causes no series of elections.

import type { PeerView } from '../../protocol/api/api.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';

export const handOverLimits = {
  /** Longer than a leader that stops still responds after its own transfer. */
  settleMs: 2_000,
  /** A voter that was silent for longer is no successor. */
  silenceMs: 1_000,
  /** Entries that a successor may lack. The transfer sends them first. */
  lagMax: 100,
  pauseMsMin: 5_000,
  /** Also the time without attempts after which the pause is short again. */
  pauseMsMax: 300_000,
} as const;

interface HandOverOptions {
  readonly isWitness: () => boolean;
  readonly cluster: ControlPlane['cluster'];
  readonly transfer: (to: string) => Promise<unknown>;
  readonly nowMs: () => number;
  readonly onError: (error: unknown) => void;
}

export class WitnessHandOver extends LeaderLoop {
  readonly #options: HandOverOptions;
  /** By peer: since when it could have succeeded this one. */
  #fitSinceMs = new Map<string, number>();
  #last: { readonly to: string; readonly dueMs: number; readonly pauseMs: number } | undefined;

  constructor(options: HandOverOptions) {
    super(options.onError);
    this.#options = options;
  }

  override start(term: number): void {
    this.#fitSinceMs.clear();
    super.start(term);
  }

  protected next(): (() => Promise<unknown>) | undefined {
    const { isWitness, transfer } = this.#options;
    if (!isWitness()) return undefined;
    const nowMs = this.#options.nowMs();
    const successors = this.#successors(nowMs);
    const last = this.#last;
    const to = successors.find((id) => id !== last?.to) ?? successors[0];
    if (to === undefined || (last !== undefined && nowMs < last.dueMs)) return undefined;
    const { pauseMsMin, pauseMsMax } = handOverLimits;
    const isRepeated = last !== undefined && nowMs < last.dueMs + pauseMsMax;
    const pauseMs = isRepeated ? Math.min(2 * last.pauseMs, pauseMsMax) : pauseMsMin; // H2
    this.#last = { to, dueMs: nowMs + pauseMs, pauseMs };
    return () => transfer(to);
  }

  /** The peers that are fit to take over as leader (H1). */
  #successors(nowMs: number): readonly string[] {
    const { peers, alarms, commitIndex } = this.#options.cluster();
    const isFit = ({ id, voter, witness, replication, match, lastContactMs }: PeerView): boolean =>
      voter &&
      witness !== true &&
      replication === 'replicate' &&
      commitIndex - (match ?? 0) <= handOverLimits.lagMax &&
      (lastContactMs ?? Infinity) <= handOverLimits.silenceMs &&
      !alarms.some(({ peer, kind }) => peer === id && unfitting.has(kind));
    this.#fitSinceMs = new Map(peers.filter(isFit).map(({ id }) => [id, this.#fitSinceMs.get(id) ?? nowMs]));
    return [...this.#fitSinceMs].flatMap(([id, ms]) => (nowMs - ms >= handOverLimits.settleMs ? id : []));
  }
}

const unfitting: ReadonlySet<string> = new Set(['corruption', 'disk-full', 'disk-stalled', 'state-differs']);
