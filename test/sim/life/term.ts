// The control plane of one leader, over a state without Raft: the other simulators test that. A command commits after a few milliseconds,
// unless the leader's process ends first.

import { assert, present } from '../../../src/lib/assert.ts';
import { type CommandBody, commandSchemaVersion, type Origin } from '../../../src/model/command.ts';
import { supportedLevel } from '../../../src/model/level.ts';
import type {
  Applied,
  ClusterView,
  ControlPlane,
  DryRun,
  Freshness,
} from '../../../src/server/peer/control-plane.ts';
import type { State } from '../../../src/server/state/state.ts';
import type { RowChange } from '../../../src/server/state/view.ts';
import { createCommandCodec } from '../../../src/server/storage/codec.ts';
import { demoCluster } from '../../tui/demo-cluster.ts';
import type { SimProcess } from '../whole/process.ts';

const commitMs = 5;
const codec = createCommandCodec();

export const apiUrl = 'http://127.0.0.1:1';

interface TermOptions {
  readonly state: State;
  readonly term: number;
  readonly process: SimProcess;
  readonly leader: string;
  readonly voters: readonly string[];
  readonly isOn: (machine: string) => boolean;
}

const notSimulated = (): never => {
  throw new Error('the simulated control plane has no such part');
};

export class Term implements ControlPlane {
  readonly view: State;
  readonly epoch = 0;
  readonly #options: TermOptions;
  readonly #listeners = new Set<(index: number, changes: readonly RowChange[]) => void>();

  constructor(options: TermOptions) {
    this.view = options.state;
    this.#options = options;
  }

  /** Commits at once. */
  apply(body: CommandBody, origin?: Origin): Applied {
    const { state, term, process } = this.#options;
    const index = state.appliedIndex + 1;
    const requestId = origin?.operation ?? String(index).padStart(32, '0');
    const command = codec.decode(codec.encode({ ...body, schema: commandSchemaVersion, requestId, origin }));
    const time = process.clock.wallMs();
    const { result, changes } = state.apply({ index, term, time, payload: { kind: 'command', command } });
    assert(result !== undefined, 'a command has a result');
    if (changes.length > 0) for (const listener of this.#listeners) listener(index, changes);
    return result.kind === 'repeated' ? { index: result.index, result: result.result } : { index, result };
  }

  propose(body: CommandBody, origin?: Origin): Promise<Applied> {
    return new Promise((resolve) =>
      this.#options.process.clock.after(commitMs, () => resolve(this.apply(body, origin))),
    );
  }

  proposeAsLeader(_term: number, body: CommandBody): Promise<Applied> {
    return this.propose(body);
  }

  async dryRun(body: CommandBody, _withinMs?: number, role?: Origin['role']): Promise<DryRun> {
    const { state, term, process } = this.#options;
    return state.dryRun(body, { term, time: process.clock.wallMs() }, role);
  }

  cluster(): ClusterView {
    const { state, term, leader, voters, isOn } = this.#options;
    const peer = {
      ...present(demoCluster.peers[0], 'the demo has a peer'),
      api: apiUrl,
      level: supportedLevel,
    };
    const roleOf = (id: string): 'leader' | 'follower' | 'unknown' =>
      id === leader ? 'leader' : isOn(id) ? 'follower' : 'unknown';
    return {
      ...demoCluster,
      clusterId: state.clusterId,
      self: leader,
      leader,
      term,
      level: { active: state.level, supported: supportedLevel },
      commitIndex: state.appliedIndex,
      appliedIndex: state.appliedIndex,
      peers: voters.map((id) => ({ ...peer, id, role: roleOf(id) })),
      quorum: {
        voters: voters.length,
        need: Math.floor(voters.length / 2) + 1,
        have: voters.filter(isOn).length,
      },
    };
  }

  freshness(): Freshness {
    return { index: this.view.appliedIndex, leader: this.#options.leader, lastContactMs: 0 };
  }

  controlTerm(): number {
    return this.#options.term;
  }

  onControlTerm(listener: (term: number | undefined) => void): () => void {
    this.#options.process.clock.soon(() => listener(this.#options.term));
    return () => {};
  }

  onChanges(listener: (index: number, changes: readonly RowChange[]) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  readonly onReset = (): (() => void) => () => {};
  readonly assertReadable = (): void => {};
  readonly readBarrier = (): Promise<void> => Promise.resolve();
  readonly offerNodeStats = (): void => {};
  readonly notReady = (): readonly string[] => [];
  readonly leaderApi = (): undefined => undefined;
  readonly peerApis = (): readonly string[] => [apiUrl];
  readonly changeMembers = notSimulated;
  readonly transferLeadership = notSimulated;
  readonly openBackup = notSimulated;
  readonly stats = notSimulated;
}
