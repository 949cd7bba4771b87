// A cluster whose nodes have container engines, each in a network namespace of its own, and one more machine on their LAN.
//
//   const lab = await AppLab.start();                 // or AppLab.start({ nodes: 2 })
//   await lab.apply('shop', { together: true, services: [{ name: 'web', image, ports: [...] }] });
//   await lab.replicaOf('web');
//   await lab.exec('web', 'wget -qO- db');
//   await lab.fetch(lab.stranger, `http://${lab.node.box.address}:8080/`);
//   await lab.close();
//
// ORION_TEST_ENGINE picks the engine (engine-name.ts).

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import type { Assignment } from '../../src/model/objects.ts';
import { isReady } from '../../src/model/services/replica.ts';
import type { Outcome } from '../cli/terminal.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { mainFile, type Program } from '../e2e/program.ts';
import type { Box } from '../hosts/box.ts';
import { startCluster } from '../hosts/cluster.ts';
import { Hosts } from '../hosts/hosts.ts';
import { isUnpacked } from './engine-name.ts';
import { type LabEngine, packBusybox, startEngine, whyNoEngine } from './engines.ts';

export { image } from './engines.ts';

const obstacle = whyNoEngine();
/** Tests that need the lab are skipped where this is false. */
export const canRunApps = obstacle === undefined;
if (!canRunApps) process.stderr.write(`${obstacle}: skipping tests of apps\n`);

export interface LabNode {
  readonly box: Box;
  readonly engine: LabEngine;
  readonly agent: Program;
}

export class AppLab {
  readonly cluster: Cluster;
  /** `pi-1`, `pi-2` and so on. */
  readonly nodes: readonly LabNode[];
  /** The machine of the only peer, which is not a node. The CLI runs there. */
  readonly stranger: Box;
  /** For the test's files; `close` removes it. */
  readonly directory: string;
  readonly #hosts: Hosts;

  private constructor(hosts: Hosts, cluster: Cluster, nodes: readonly LabNode[]) {
    this.#hosts = hosts;
    this.cluster = cluster;
    this.nodes = nodes;
    this.stranger = hosts.box('laptop');
    this.directory = fs.mkdtempSync(join(hosts.directory, 'files-'));
  }

  /** Resolves when every node is ready and has {@link image}. `hasNames`: the agents provide NAME.orion. `program`: the main.js of the daemons. `hasUsers`: the agents have `--run-as nobody`. */
  static async start({
    nodes: count = 1,
    hasNames = false,
    program = mainFile,
    hasUsers = false,
  } = {}): Promise<AppLab> {
    const names = Array.from({ length: count }, (_, at) => `pi-${at + 1}`);
    const hosts = await Hosts.start([...names, 'laptop'], { ownHostsFiles: hasNames || isUnpacked });
    const engines = new Map<Box, LabEngine>();
    try {
      const files = packBusybox(hosts.directory);
      for (const box of names.map((name) => hosts.box(name))) {
        // All Podmans of root would keep the addresses of their networks in one file, by the name of the network.
        if (hasNames && !isUnpacked)
          await box.run('sh', [
            '-c',
            'mkdir -p "$0" && mount -t tmpfs none "$0"',
            '/run/containers/networks',
          ]);
        engines.set(box, await startEngine(box, files));
      }
      const cluster = await startCluster(hosts, {
        peers: [hosts.box('laptop')],
        nodes: [...engines.keys()],
        prepare({ peers, agents }) {
          for (const one of [...peers, ...agents]) one.mainFile = program;
          for (const agent of hasUsers ? agents : []) {
            Object.assign(agent, { args: [...agent.args, '--run-as', 'nobody'] });
            for (const path of [hosts.directory, dirname(dirname(agent.dataDir))]) fs.chmodSync(path, 0o755);
          }
        },
        variablesOf: (box) => [
          `CONTAINER_HOST=unix://${engines.get(box)?.socket}`,
          `PATH=${[engines.get(box)?.wrapPodman?.() ?? [], process.env['PATH'] ?? []].flat().join(':')}`,
          ...(hasNames ? ['ORION_NAMES='] : []),
        ],
      });
      await cluster.atHighestLevel();
      const nodes = [...engines].map(([box, engine], at) => ({
        box,
        engine,
        agent: present(cluster.agents[at], 'each node has an agent'),
      }));
      return new AppLab(hosts, cluster, nodes);
    } catch (error) {
      await Promise.allSettled([...engines.values()].map((engine) => engine.remove()));
      await hosts.close();
      throw error;
    }
  }

  /** The first one. */
  get node(): LabNode {
    return present(this.nodes[0], 'a lab has a node');
  }

  /** `orion ARGS` in {@link directory}. */
  orion(...args: readonly string[]): Promise<Outcome> {
    return this.orionIn(this.directory, ...args);
  }

  orionIn(directory: string, ...args: readonly string[]): Promise<Outcome> {
    const peers = `ORION_PEERS=http://${this.stranger.address}:6060`;
    return this.stranger.run('env', ['-C', directory, peers, process.execPath, mainFile, ...args]);
  }

  /** Applies a manifest with this `spec`, prunes, and does not wait for the replicas. Throws if it is refused. */
  async apply(owner: string, spec: object): Promise<void> {
    const { api } = await this.cluster.leader();
    const response = await fetch(`${api}/api/apply?prune=true`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: owner }, spec }),
    });
    const body = await response.text();
    if (!response.ok) throw new Error(`the manifest ${owner} is refused: ${body}`);
  }

  /** Resolves when the one replica of a service is ready. Throws with its message once it has failed repeatedly. */
  async replicaOf(service: string): Promise<Assignment> {
    const replica = await this.cluster.until(`${service} is ready`, async () => {
      const all = await this.cluster.list<Assignment>('assignments');
      const own = all.filter(({ spec }) => spec.service === service);
      const found = own.find(({ status }) => status.state === 'failed' && status.restarts > 1);
      if (found !== undefined || (own.length === 1 && own.every(isReady))) return found ?? own[0];
      throw new Error(JSON.stringify(own.map(({ status }) => status)));
    });
    if (!isReady(replica)) throw new Error(`${service} fails: ${replica.status.message}`);
    return replica;
  }

  /** Runs a shell script in the container of a service. */
  exec(service: string, script: string): Promise<Outcome> {
    return this.orion('exec', service, '--', 'sh', '-c', script);
  }

  /** The body that a client on the machine `from` gets. Throws unless the status is 200. */
  async fetch(from: Box, url: string): Promise<string> {
    const { exitCode, stdout, stderr } = await from.run('timeout', ['5', 'busybox', 'wget', '-qO-', url]);
    if (exitCode !== 0) throw new Error(`${url}: ${stderr || 'no response'}`);
    return stdout;
  }

  async close(): Promise<void> {
    try {
      await Promise.all(this.nodes.map(({ agent }) => agent.kill()));
      await Promise.all(this.nodes.map(({ engine }) => engine.remove()));
    } finally {
      await this.#hosts.close();
    }
  }
}
