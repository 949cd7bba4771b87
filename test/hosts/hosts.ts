// Boxes on a network of their own, for tests of what happens between machines: each is a network namespace, and a bridge in
// a further one connects them. Nothing leads from there to this machine's network, or from it to them.
//
//   const hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3']);
//   const cluster = await startCluster(hosts);   // test/hosts/cluster.ts
//   hosts.box('pi-1').cut();
//   …
//   await hosts.close();
//
// H1. What is started in a box ends with `close`, or with this process, however it ends.
// H2. Several processes can have such networks with the same addresses at the same time.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mountsWithin } from '../../agent/mounts/mount-points.ts';
import { bootId, identify, isAlive } from '../../agent/runtimes/process/process-table.ts';
import { assert, present } from '../../src/lib/assert.ts';
import { killHard, pidsWritingBelow, removeTestDirectory } from '../e2e/leftovers.ts';
import { until } from '../e2e/until.ts';
import { Box, networkBits } from './box.ts';
import { Namespace, whyNoNamespaces } from './namespace.ts';

/** Tests that need boxes are skipped where this is false. */
export const canHost = whyNoNamespaces === undefined;
if (!canHost) process.stderr.write(`${whyNoNamespaces}: skipping tests that need several hosts\n`);

/** Of the n-th box. It is private, as in a home, and exists only in the namespaces of the boxes. */
const addressOf = (n: number): string => `10.218.${Math.floor(n / 256)}.${n % 256}`;
const portOf = (index: number): string => `port-${index + 1}`;
/** A Linux bridge has 1,024 ports. */
const boxesMax = 1_000;

export class Hosts {
  readonly boxes: Box[] = [];
  /** For all that belongs to these boxes; `close` removes it. */
  readonly directory: string;
  readonly #namespaces: readonly Namespace[];

  private constructor(directory: string, namespaces: readonly Namespace[]) {
    this.directory = directory;
    this.#namespaces = namespaces;
  }

  /** Makes a box for each name, connected and empty. `ownHostsFiles`: each has its own /etc/hosts, and its own mounts. */
  static async start(names: readonly string[], { ownHostsFiles = false } = {}): Promise<Hosts> {
    assert(names.length <= boxesMax, `a network has at most ${boxesMax} boxes`);
    assert(new Set(names).size === names.length, 'each box has a name of its own');
    await removeLeftovers();
    const directory = mkdtempSync(join(tmpdir(), `${prefixOf(ownIdentity)}-`));
    const network = await Namespace.start();
    const hostsFileOf = (name: string): string => {
      const path = join(directory, `${name}.hosts`);
      writeFileSync(path, `127.0.0.1 localhost\n127.0.1.1 ${name}\n`);
      return path;
    };
    const insides = await Promise.all(
      names.map((name) => Namespace.start(ownHostsFiles ? hostsFileOf(name) : undefined)),
    );
    const hosts = new Hosts(directory, [network, ...insides]);
    try {
      for (const name of ['bridge', 'island']) network.do('ip', 'link', 'add', name, 'up', 'type', 'bridge');
      for (const [i, inside] of insides.entries()) {
        const name = present(names[i], 'each box has a name');
        const address = addressOf(i + 1);
        const port = portOf(i);
        plugIn(inside, { network, port, address });
        hosts.boxes.push(new Box({ name, address, directory: join(directory, name), inside, network, port }));
      }
      return hosts;
    } catch (error) {
      await hosts.close();
      throw error;
    }
  }

  box(name: string): Box {
    return present(
      this.boxes.find((box) => box.name === name),
      `${name} is a box`,
    );
  }

  /** Moves these hosts to a switch of their own, until the returned function is called. Their cables stay up. */
  split(names: readonly string[]): () => void {
    const network = present(this.#namespaces[0], 'the first namespace has the bridge');
    const moveTo = (bridge: string): void => {
      const commands = names.map(
        (name) => `ip link set ${portOf(this.boxes.indexOf(this.box(name)))} master ${bridge}`,
      );
      network.do('sh', '-ec', commands.join('\n'));
    };
    moveTo('island');
    return () => moveTo('bridge');
  }

  /** Ends everything in the boxes, and removes them with all their files. */
  async close(): Promise<void> {
    await Promise.all(this.#namespaces.map((namespace) => namespace.close()));
    await remove(this.directory);
  }
}

function plugIn(
  inside: Namespace,
  {
    network,
    port,
    address,
  }: { readonly network: Namespace; readonly port: string; readonly address: string },
): void {
  network.wire(port, inside);
  network.do('ip', 'link', 'set', port, 'master', 'bridge', 'up');
  inside.do('ip', 'address', 'add', `${address}/${networkBits}`, 'dev', 'eth0');
  inside.do('ip', 'link', 'set', 'eth0', 'up');
}

const ownIdentity = present(identify(process.pid), 'this process runs');

const prefixOf = ({ pid, startTime }: { readonly pid: number; readonly startTime: string }): string =>
  `orion-hosts-${pid}-${startTime}`;

/** Removes the folders of processes that are gone. */
async function removeLeftovers(): Promise<void> {
  for (const name of readdirSync(tmpdir())) {
    const [, pid, startTime = ''] = /^orion-hosts-(\d+)-(\d+)-/.exec(name) ?? [];
    if (pid === undefined || isAlive({ pid: Number(pid), startTime, bootId })) continue;
    await remove(join(tmpdir(), name));
  }
}

/** Removes a folder, and what still runs there if the holder of its box was killed. */
async function remove(directory: string): Promise<void> {
  await until(`nothing runs in ${directory}`, () => {
    const pids = pidsWritingBelow(directory);
    for (const pid of pids) killHard(pid);
    return pids.length === 0;
  });
  // An agent that was killed in a trial leaves its overlays until its next start.
  for (const point of mountsWithin(directory).filter((one) => one.includes('/.scratch/')))
    spawnSync('umount', ['--lazy', point]);
  await removeTestDirectory(directory);
}
