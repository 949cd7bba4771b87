// A peer on the host, and one virtual machine for its agents.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { orion } from '../cli/terminal.ts';
import { configOf, makePeer, type Peer } from '../e2e/peer.ts';
import { until } from '../e2e/until.ts';
import { peerAddresses } from '../sync/fleet.ts';
import { Machine, patienceMs } from './machine.ts';

export class Site {
  readonly machine: Machine;
  readonly client: OrionClient;
  readonly #peer: Peer;

  /** `parent` is the directory of `prepareHost`. Only the peer runs. */
  constructor(parent: string, name: string, disks: number) {
    const directory = join(parent, name);
    const host = present(peerAddresses[0], 'the bridge has an address for a peer');
    mkdirSync(join(directory, 'logs'), { recursive: true });
    this.#peer = makePeer({ directory, id: 'peer-1', ports: [6_060, 7_060], join: [], host });
    writeFileSync(join(directory, 'cluster.toml'), configOf([this.#peer]));
    this.#peer.start();
    this.machine = new Machine(parent, name, disks);
    this.client = new OrionClient({ peers: [this.#peer.api] });
  }

  async stop(): Promise<void> {
    await Promise.all([this.machine.pullPlug(), this.#peer.kill()]);
  }

  /** Resolves when its node is ready. An earlier agent of that node must have ended. */
  async startAgent(node: string, directory: string): Promise<void> {
    const isReady = async (): Promise<boolean> =>
      (await this.client.list('nodes')).items.some(
        ({ metadata, status }) => metadata.name === node && status.state === 'ready',
      );
    await this.until(`${node} is missed`, async () => !(await isReady()));
    await this.machine.startAgent(node, directory, this.#peer.api);
    await this.until(`${node} is ready`, isReady);
  }

  async apply(name: string, spec: object): Promise<void> {
    const manifest = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec };
    await this.client.apply(JSON.stringify(manifest), { format: 'json' });
  }

  /** The id of the replica of `service` that runs, or undefined. */
  async replicaOf(service: string): Promise<string | undefined> {
    const { items } = await this.client.list('assignments');
    return items.find(({ spec, status }) => spec.service === service && status.state === 'running')?.metadata
      .name;
  }

  /** Waits for a replica other than `former`. */
  untilRuns(service: string, former?: string): Promise<string> {
    return this.until(`${service} runs`, async () => {
      const replica = await this.replicaOf(service);
      return replica !== former && replica;
    });
  }

  /** Returns its output, and throws if it fails. */
  async orion(line: string): Promise<string> {
    const { exitCode, stdout, stderr } = await orion(line.split(' '), { ORION_PEERS: this.#peer.api });
    assert.equal(exitCode, 0, `orion ${line}: ${stdout}${stderr}`);
    return stdout;
  }

  /** Reads seldom, since the machine needs the CPU. */
  until<T>(what: string, probe: () => Promise<T | false | undefined>): Promise<T> {
    return until(what, () => sleep(1_000).then(probe), patienceMs);
  }
}
