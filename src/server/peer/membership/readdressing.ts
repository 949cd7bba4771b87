// Readdressing: the leader writes the current addresses of connected members into the configuration, so that members which are not
// connected to each other, later peers and restored logs know them, too.
//
// B1. Only a live link counts: the configuration may know better about a member that is away.
// B2. An entry is written only for addresses that differ. A member that changes them again and again causes one entry in
//     `limits.readdressPauseMs` at most.

import { membersOf } from '../../../../raft/membership.ts';
import type { Member, Place } from '../../../../raft/types.ts';
import type { Clock } from '../../../lib/clock.ts';
import { limits } from '../../../lib/limits.ts';
import type { Log } from '../../../lib/log.ts';
import type { Core } from '../core.ts';
import type { LeadershipTracker } from '../leadership-tracker.ts';
import { peerLimits } from '../limits.ts';
import type { Links } from '../links.ts';
import { isSame, isUsable } from './address-book.ts';

interface ReaddressingOptions {
  readonly self: () => Member;
  readonly core: () => Core | undefined;
  readonly links: Links;
  readonly leadership: LeadershipTracker;
  readonly clock: Clock;
  readonly logger: Log;
}

export class Readdressing {
  readonly #options: ReaddressingOptions;
  /** A change was written, or tried, a moment ago (B2). */
  #isPausing = false;

  constructor(options: ReaddressingOptions) {
    this.#options = options;
    options.leadership.onControlTerm(() => this.check());
  }

  /** To be called when a link is up, or when this peer has moved. */
  check(): void {
    const { core, leadership, clock } = this.#options;
    const running = core();
    if (this.#isPausing || running === undefined || leadership.controlTerm === undefined) return;
    const places = this.#moved(running);
    if (places.length === 0) return;
    this.#isPausing = true;
    void this.#write(running, places);
    clock.after(peerLimits.readdressPauseMs, () => {
      this.#isPausing = false;
      this.check(); // also retries a rejected change
    });
  }

  async #write(core: Core, places: readonly Place[]): Promise<void> {
    const { kind } = await core.members.submit({
      change: { kind: 'readdress', places },
      basedOn: core.status.configuration.index,
      withinMs: limits.requestMs,
    });
    if (kind === 'done') this.#options.logger({ places }, 'addresses of peers have changed');
  }

  #moved({ status }: Core): readonly Place[] {
    const { self, links } = this.#options;
    const own = self();
    return membersOf(status.configuration).flatMap((member): readonly Place[] => {
      const { storeId } = member;
      const said = storeId === own.storeId ? own : links.identity(storeId);
      if (said === undefined || isSame(said, member) || !isUsable(said)) return []; // B1
      return [{ storeId, api: said.api, raft: said.raft }];
    });
  }
}
