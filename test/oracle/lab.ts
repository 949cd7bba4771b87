// The machines of a comparison. `reference` runs only Compose. `home` and `away` are nodes, in different time zones. The laptop has
// the only peer, is the client of the apps, and serves what their health checks ask for.

import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import type { Outcome } from '../cli/terminal.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { mainFile } from '../e2e/program.ts';
import type { Box } from '../hosts/box.ts';
import { startCluster } from '../hosts/cluster.ts';
import { Hosts } from '../hosts/hosts.ts';
import { packImage } from './image.ts';
import { Machine } from './machine.ts';

const zones = { reference: 'Europe/Berlin', home: 'Europe/Berlin', away: 'Asia/Tokyo' };
const checksPort = 9_000;

export class Lab {
  readonly reference: Machine;
  readonly home: Machine;
  readonly away: Machine;
  readonly laptop: Box;
  readonly cluster: Cluster;
  readonly #hosts: Hosts;
  #adoption = '';

  private constructor(hosts: Hosts, cluster: Cluster, [reference, home, away]: readonly Machine[]) {
    this.#hosts = hosts;
    this.cluster = cluster;
    this.laptop = hosts.box('laptop');
    this.reference = present(reference, 'it has started');
    this.home = present(home, 'it has started');
    this.away = present(away, 'it has started');
  }

  static async start(): Promise<Lab> {
    const hosts = await Hosts.start([...Object.keys(zones), 'laptop'], { ownHostsFiles: true });
    const machines: Machine[] = [];
    try {
      const [files, laptop] = [packImage(hosts.directory), hosts.box('laptop')];
      for (const [name, zone] of Object.entries(zones))
        machines.push(await Machine.start(hosts.box(name), zone, files));
      const [program, ...args] = [...laptop.prefix, 'busybox', 'httpd', '-f', '-p', String(checksPort)];
      spawn(program, args, { cwd: laptop.directory, stdio: 'ignore' });
      const cluster = await startCluster(hosts, {
        peers: [laptop],
        nodes: [hosts.box('home'), hosts.box('away')],
        variablesOf: (box) => [...(machines.find((one) => one.box === box)?.variables ?? []), 'ORION_NAMES='],
      });
      await cluster.atHighestLevel();
      return new Lab(hosts, cluster, machines);
    } catch (error) {
      await Promise.allSettled(machines.map(({ engine }) => engine.remove()));
      await hosts.close();
      throw error;
    }
  }

  get checksUrl(): string {
    return `http://${this.laptop.address}:${checksPort}`;
  }

  setCheck(path: string, passes: boolean): void {
    if (passes) fs.writeFileSync(join(this.laptop.directory, path), '');
    else fs.rmSync(join(this.laptop.directory, path), { force: true });
  }

  /** `orion ARGS` at home, in the directory of a project. */
  orion(project: string, ...args: readonly string[]): Promise<Outcome> {
    const peers = `ORION_PEERS=http://${this.laptop.address}:6060`;
    return this.home.run(`/srv/${project}`, peers, process.execPath, mainFile, ...args);
  }

  async adoptAll(): Promise<void> {
    const { stdout, stderr } = await this.orion('', 'adopt', '--yes');
    this.#adoption = stdout + stderr;
  }

  /** Throws with the lines that {@link adoptAll} has printed about the project. */
  assertAdopted(project: string): void {
    const lines = this.#adoption
      .split('\n')
      .filter((line) => new RegExp(`\\b${project}\\b|^error`).test(line));
    if (!lines.some((line) => line.startsWith('adopted: '))) throw new Error(lines.join('\n'));
  }

  async restartEngines(): Promise<void> {
    await Promise.all([this.reference, this.home].map(({ engine }) => engine.restart()));
  }

  /** Of `reference` and `home`. The agent stops its services first, as its unit does. */
  async reboot(): Promise<void> {
    const agent = present(this.cluster.agents[0], 'home has an agent');
    const rebootHome = async (): Promise<void> => {
      await this.home.box.orion('agent', 'stop', '--services', '--data-dir', agent.dataDir);
      await agent.kill('SIGTERM');
      await this.home.reboot();
      agent.start();
      await this.cluster.ready();
    };
    // A slow reboot would end in a failover.
    await this.orion('', 'node', 'cordon', 'away');
    await Promise.all([this.reference.reboot(), rebootHome()]);
    await this.orion('', 'node', 'uncordon', 'away');
  }

  async close(): Promise<void> {
    try {
      await Promise.all(this.cluster.agents.map((agent) => agent.kill()));
      await Promise.all([this.reference, this.home, this.away].map(({ engine }) => engine.remove()));
    } finally {
      await this.#hosts.close();
    }
  }
}
