// The leader offers its side's takeover to the former peers until each has given way, and records their return.

import type { Clock } from '../../lib/clock.ts';
import type { TakeoverRow } from '../../model/takeover.ts';
import { LeaderLoop } from '../../server/control/leader-loop.ts';
import type { Peer } from '../../server/peer/peer.ts';
import { compareMs, type Sides } from './sides.ts';

interface Options {
  readonly peer: Peer;
  readonly sides: Sides;
  readonly clock: Clock;
  readonly onError: (error: unknown) => void;
}

export class ReturnController extends LeaderLoop {
  readonly #options: Options;
  #dueMs = 0;

  constructor(options: Options) {
    super(options.onError);
    this.#options = options;
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { peer, sides, clock } = this.#options;
    const row = peer.view.security.takeover;
    if (row === undefined || row.away.length === 0 || sides.own === undefined) return undefined;
    if (clock.monotonicMs() < this.#dueMs) return undefined;
    this.#dueMs = clock.monotonicMs() + compareMs;
    return () => Promise.all(row.away.map((former) => this.attempt(() => this.#follow(term, former))));
  }

  async #follow(term: number, { name, api, gaveWayAt }: TakeoverRow['away'][number]): Promise<void> {
    const { peer, sides } = this.#options;
    if (peer.cluster().peers.some(({ id }) => id === name)) {
      // A user who lets a rival rejoin has chosen.
      if (peer.view.security.takeover?.rival?.peer === name)
        await peer.proposeAsLeader(term, { kind: 'takeover.record', signed: sides.overrule() });
      await peer.proposeAsLeader(term, { kind: 'takeover.return', peer: name, step: 'rejoined' });
    } else if (gaveWayAt === undefined && (await sides.compareWith(api))?.hasGivenWay === true)
      await peer.proposeAsLeader(term, { kind: 'takeover.return', peer: name, step: 'gave-way' });
  }
}
