// Whole peers and three nodes with a group of synchronous volumes. Does not own: the faults (faults.ts), and when they strike (run.ts).

import type { VolumeFacts } from '../../../../src/features/volumes/control/copies.ts';
import { groupsIn } from '../../../../src/features/volumes/control/groups.ts';
import { present } from '../../../../src/lib/assert.ts';
import { isOrionError, passingCodes } from '../../../../src/lib/errors.ts';
import { Prng } from '../../../../src/lib/prng.ts';
import type { CommandBody } from '../../../../src/model/command.ts';
import type { VolumeGroup } from '../../../../src/model/volumes/groups.ts';
import { Trace } from '../../trace.ts';
import type { SimAgent } from '../agent.ts';
import { WholeCluster } from '../cluster.ts';
import { soundWholeParts } from '../machine.ts';
import { drawWholePlan, quiet } from '../plan.ts';
import { wallStartMs } from '../process.ts';
import { VolumeLedger } from '../volumes/ledger.ts';
import { applyingVolumes, volumeNames } from '../volumes/operator.ts';
import type { WholePeer } from '../whole-peer.ts';
import { SyncLedger } from './ledger.ts';
import { SyncNode } from './node.ts';

const tickMs = 40;
/** Shorter than a long fault, so that a failover without a current mirror becomes due. */
const failover = { afterSeconds: 10, maxAgeSeconds: 900 };
/** Slow, because idle peers take most of a run's time. */
const timeouts = { tickMs: 100, heartbeatMs: 300, electionMinMs: 900, electionMaxMs: 1_800 };

export class SyncWorld {
  readonly prng: Prng;
  readonly cluster: WholeCluster;
  readonly writes: SyncLedger;
  readonly nodes = new Map<string, SyncNode>();
  /** Pairs of nodes that do not reach each other. */
  readonly cuts = new Set<readonly [string, string]>();
  readonly counts = new Map<string, number>();
  readonly #names: readonly string[];

  constructor(seed: number, print: ((line: string) => void) | undefined) {
    const prng = (this.prng = new Prng(seed));
    this.#names = volumeNames.slice(0, 1 + (seed % 2));
    const writes = (this.writes = new SyncLedger({
      wallMs: () => wallStartMs + this.cluster.time.now,
      flushedOn: (node, uid) => this.node(node).place.disk.images.get(uid)?.flushed ?? [],
      count: (what) => this.count(what),
    }));
    // It checks only the copies here (L5, L6).
    const ledger = new VolumeLedger(
      () => [...this.nodes.values()].map(({ place }) => place.disk),
      () => 0,
    );
    const guard = (check: () => void): void => this.cluster.judge.guard(check);
    const plan = quiet(drawWholePlan(prng), prng);
    this.cluster = new WholeCluster({
      prng,
      plan: { ...plan, tickMs: timeouts.tickMs, raft: { ...plan.raft, ...timeouts }, clients: 0 },
      trace: new Trace(print),
      parts: soundWholeParts,
      onChanges: (changes, _view, index) => guard(() => writes.changed(index, changes)),
      volumesOf: (box, time) => {
        const reach = (name: string): SyncNode['copier'] | undefined =>
          this.#reachedBy(box.name).find((one) => one === this.node(name) && one.copier.isUp)?.copier;
        this.nodes.set(
          box.name,
          new SyncNode({ box, time, prng: new Prng(prng.next()), ledger, writes, guard, reach }),
        );
        return this.node(box.name);
      },
    });
    this.repeat(tickMs, () => {
      for (const [name, node] of this.nodes) node.tick(this.#reachedBy(name));
    });
  }

  get leader(): WholePeer | undefined {
    return this.cluster.peers.find(({ peer }) => peer?.controlTerm() !== undefined);
  }

  node(name: string): SyncNode {
    return present(this.nodes.get(name), 'the node exists');
  }

  agent(name: string): SimAgent {
    return present(
      this.cluster.agents.find(({ box }) => box.name === name),
      'the node exists',
    );
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  pick<Item>(items: readonly Item[]): Item {
    return present(items[this.prng.int({ from: 0, to: items.length })], 'there is one');
  }

  /** Returns what stops it. */
  repeat(everyMs: number, act: () => void): () => void {
    let isStopped = false;
    const next = (): void => {
      if (isStopped) return;
      act();
      this.cluster.time.after(everyMs, next);
    };
    next();
    return () => void (isStopped = true);
  }

  /** Undefined without a leader. */
  decide<Decision>(plan: (group: VolumeGroup, facts: VolumeFacts) => Decision): Decision | undefined {
    const [view, states] = [this.leader?.peer?.view, this.leader?.run?.volumeStates];
    const group = view && groupsIn(view)[0];
    return view && states && group && plan(group, { view, states });
  }

  apply(isSync: boolean): void {
    this.propose(() => applyingVolumes(this.#names, isSync ? { sync: true, size: '64Mi', failover } : {}));
  }

  /** The command may be refused or lost. */
  propose(commandIn: (term: number) => CommandBody): void {
    const { leader, cluster } = this;
    leader?.enter(() => {
      const term = leader.peer?.controlTerm();
      if (term === undefined) return;
      const body = commandIn(term);
      leader.peer?.proposeAsLeader(term, body).then(
        ({ result }) => cluster.note('command', result.kind, JSON.stringify(body)),
        (error: unknown) => isOrionError(error, ...passingCodes) || cluster.onBroken(error),
      );
    });
  }

  #reachedBy(name: string): SyncNode[] {
    const apart = new Set([name, ...[...this.cuts].filter((pair) => pair.includes(name)).flat()]);
    return [...this.nodes].flatMap(([other, node]) => (apart.has(other) ? [] : node));
  }
}
