// Peers that compare states which a test makes up.

import { asIndex, asPeerId, asStoreId, type Configuration, type Member } from '../../raft/types.ts';
import { limits } from '../../src/lib/limits.ts';
import type { Alarm, PeerMessage } from '../../src/server/peer/ports.ts';
import { StateCheck } from '../../src/server/peer/state-check.ts';
import type { Standing } from '../../src/server/peer/state-comparison.ts';
import { FakeClock } from '../lib/fake-clock.ts';

export const memberOf = (name: string): Member => ({
  peerId: asPeerId(name),
  storeId: asStoreId(`store-${name}`),
  api: '',
  raft: '',
});

export const every = limits.stateHashEvery;

/** Peers that hear each other, each with a state that a test names by its hash. */
export class Peers {
  readonly clock = new FakeClock();
  readonly standings: Record<string, Standing['kind'][]> = {};
  readonly alarms: Record<string, Map<string, string>> = {};
  readonly down = new Set<string>();
  configuration: Configuration;
  /** Messages. */
  said = 0;
  /** Alarms that were raised, put in other words or taken back. */
  changes = 0;
  readonly #states = new Map<string, { appliedIndex: number; hash: () => string }>();
  readonly #checks = new Map<string, StateCheck>();

  constructor(voters: readonly string[], learners: readonly string[] = []) {
    this.configuration = {
      index: asIndex(1),
      voters: voters.map(memberOf),
      outgoing: [],
      learners: learners.map((name) => ({ ...memberOf(name), wants: 'learner', replaces: undefined })),
      removed: [],
    };
    for (const name of [...voters, ...learners]) this.start(name);
  }

  /** `isFlagged`: an earlier run found that its state differs. */
  start(name: string, appliedIndex = 0, hash = '', isFlagged = false): void {
    const state = { appliedIndex, hash: () => hash };
    this.#states.set(name, state);
    const alarms = (this.alarms[name] = new Map<string, string>());
    const standings = (this.standings[name] = [] as Standing['kind'][]);
    this.#checks.get(name)?.stop();
    this.#checks.set(
      name,
      new StateCheck({
        self: memberOf(name),
        clock: this.clock,
        state,
        configuration: () => this.configuration,
        linked: () => this.#others(name).map((other) => memberOf(other).storeId),
        send: (to, message) => this.#send(name, to, message),
        alarms: {
          set: (_kind, peer, message) => {
            if (alarms.get(peer) !== message) this.changes += 1;
            if (message === undefined) alarms.delete(peer);
            else alarms.set(peer, message);
          },
          isActive: (kind) => this.#heardBy(name).some((alarm) => alarm.kind === kind),
        },
        mismatchFlag: { isSet: isFlagged },
        onStanding: ({ kind }) => standings.push(kind),
      }),
    );
    this.of(name).start();
  }

  of(name: string): StateCheck {
    return this.#checks.get(name)!;
  }

  /** Each of these has applied `index`, with that state. */
  apply(index: number, hashes: Readonly<Record<string, string>>): void {
    for (const [name, hash] of Object.entries(hashes)) {
      Object.assign(this.#states.get(name)!, { appliedIndex: index, hash: () => hash });
      this.of(name).onApplied();
    }
  }

  /** About whom each has an alarm. */
  alarmed(): Record<string, string[]> {
    return Object.fromEntries(Object.entries(this.alarms).map(([name, about]) => [name, [...about.keys()]]));
  }

  /** What it raised itself and what those raised that it is linked to. */
  #heardBy(name: string): Alarm[] {
    const heard: Alarm[] = [];
    for (const other of [name, ...this.#others(name)]) {
      for (const [peer, message] of this.alarms[other] ?? []) {
        heard.push({ kind: 'state-differs', peer: asPeerId(peer), message, sinceMs: 0 });
      }
    }
    return heard;
  }

  #others(name: string): string[] {
    const isUp = (other: string): boolean => !this.down.has(other);
    return [...this.#checks.keys()].filter((other) => other !== name && isUp(other) && isUp(name));
  }

  #send(from: string, to: string, message: PeerMessage): boolean {
    const other = this.#others(from).find((name) => memberOf(name).storeId === to);
    this.said += 1;
    if (other === undefined || message.kind !== 'stateHash') return false;
    this.of(other).onHash(memberOf(from).storeId, message.index, message.hash);
    return true;
  }
}
