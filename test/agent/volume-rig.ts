// An agent whose leader, played by the test, creates volumes.

import { join } from 'node:path';
import type { Workload } from '../../src/model/objects.ts';
import type { VolumeClaim } from '../../src/model/services/volume-schema.ts';
import type { AgentDown, Assigned } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import type { FakeGateway } from './fake-gateway.ts';
import { agentFor, assigned, gateway, quick, temporaryDirectory } from './rig.ts';

export const claim = { name: 'db', uid: 'uid-1', epoch: 1 };

type Options = Parameters<typeof agentFor>[1];

const noOrders = (): AgentDown => ({
  type: 'volumes.orders',
  version: { epoch: 0, term: 1, version: 0 },
  wallMs: Date.now(),
  groups: [],
  discard: [],
});

export class VolumeRig {
  readonly leader: FakeGateway;
  readonly dataDir: string;
  /** The directory of the volume `db`, and its data. */
  readonly path: string;
  readonly data: string;
  readonly #options: Options;
  #hasOrdered = false;
  #agent: { stop(): Promise<void> } | undefined;

  private constructor(leader: FakeGateway, dataDir: string, options: Options) {
    this.#options = options;
    this.leader = leader;
    this.dataDir = dataDir;
    this.path = join(dataDir, 'volumes', claim.name);
    this.data = join(this.path, 'data');
  }

  /** The fake leader names no volume in its orders unless a test does, so by default the agent hardly waits for that. */
  static async start(options: Options = { timing: { ...quick, volumeOrdersMs: 100 } }): Promise<VolumeRig> {
    const dataDir = temporaryDirectory();
    const rig = new VolumeRig(await gateway(), dataDir, options);
    await rig.restart();
    return rig;
  }

  get nodeId(): string {
    return this.#options?.nodeId ?? 'node-1';
  }

  /** Resolves when the new agent has said hello. */
  async restart(meanwhile = (): void => {}): Promise<void> {
    await this.#agent?.stop();
    meanwhile();
    this.leader.greet = (socket) => {
      this.leader.welcome(socket);
      if (!this.#hasOrdered) this.leader.say(socket, noOrders());
    };
    const hellos = this.leader.hellos.length;
    this.#agent = await agentFor(this.leader, { ...this.#options, dataDir: this.dataDir });
    await until('the agent has connected', () => this.leader.hellos.length > hellos);
  }

  /** Like a real leader, it repeats the orders if the agent reconnects, as a starved one does. A restarted agent gets none. */
  order(orders: AgentDown): void {
    this.#hasOrdered = true;
    this.leader.greet = (socket) => {
      this.leader.welcome(socket);
      this.leader.say(socket, orders);
    };
    this.leader.broadcast(orders);
  }

  replica(id: string, workload: Workload, volume: VolumeClaim = claim): Assigned {
    return { ...assigned(id, workload), service: id, volumes: [volume] };
  }

  /** Resolves when, after `act` has begun, a report of this kind names `uid`. */
  async reported(kind: 'created' | 'removed', act: () => unknown, uid = claim.uid): Promise<void> {
    const from = this.leader.messages.length;
    await act();
    await until(`the volume is reported as ${kind}`, () =>
      this.leader.messages
        .slice(from)
        .some((one) => one.type === 'volumes' && one[kind].some((volume) => volume.uid === uid)),
    );
  }

  /** Runs a replica on a new volume, and resolves with its report once it has ended. */
  async create(id: string, workload: Workload, volume = claim): ReturnType<FakeGateway['status']> {
    const replica = this.replica(id, workload, { ...volume, isNew: true });
    await this.reported('created', () => this.leader.desire(replica), volume.uid);
    return this.run(id, workload, volume);
  }

  run(id: string, workload: Workload, volume: VolumeClaim = claim): ReturnType<FakeGateway['status']> {
    this.leader.desire(this.replica(id, workload, volume));
    return this.leader.status(id, ({ state }) => state === 'exited' || state === 'failed');
  }
}
