// The parts of a host that faults need beside its network: a wall clock, a disk and a name server of its own.
// None of them changes the real machine.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { present } from '../../src/lib/assert.ts';
import { mountTmpfs } from '../e2e/mounts.ts';
import { Program, projectRoot } from '../e2e/program.ts';
import { requireLoaded } from './modules.ts';
import type { Heal, Host } from './network/network.ts';

const diskMegabytes = 2_048;

/** A prefix that loads a module of preload/ into the Node program behind it. */
function preloading(name: string): string[] {
  const { href } = pathToFileURL(join(projectRoot, `dist/test/chaos/preload/${name}.js`));
  return ['sh', '-c', 'export NODE_OPTIONS="$NODE_OPTIONS --import=$0" && exec "$@"', href];
}

interface Equipment {
  readonly hasClocks: boolean;
  readonly hasDisks: boolean;
  readonly hasShortLogs: boolean;
}

export class Machines {
  readonly #directory: string;
  readonly #equipment: Equipment;
  readonly #unmounts: (() => void)[] = [];
  #nameServer: Program | undefined;

  constructor(directory: string, equipment: Equipment) {
    this.#directory = directory;
    this.#equipment = equipment;
    if (equipment.hasShortLogs) requireLoaded('src/lib/limits.js');
  }

  /** From now on, programs know `hosts` by name. */
  startNameServer(host: Host, hosts: readonly Host[]): void {
    const table = Object.fromEntries(hosts.map(({ name, address }) => [`${name}.test`, address]));
    const args = [host.address, JSON.stringify(table)];
    const logFile = join(this.#directory, 'logs/name-server.log');
    this.#nameServer = new Program({
      id: 'name-server',
      args,
      dataDir: this.#directory,
      logFile,
      prefix: host.prefix,
    });
    this.#nameServer.mainFile = join(projectRoot, 'dist/test/chaos/network/name-server-main.js');
    this.#nameServer.start();
    writeFileSync(join(this.#directory, 'resolv.conf'), `nameserver ${host.address}\n`);
  }

  silenceNameServer(): Heal {
    const server = present(this.#nameServer, 'a DNS server runs');
    server.pause();
    return () => server.resume();
  }

  /** What configuration files call this host. */
  nameOf(host: Host): string {
    return this.#nameServer === undefined ? host.address : `${host.name}.test`;
  }

  /** Runs a program on `host`, with its clock and its name server. */
  prefixOf(host: Host): readonly string[] {
    const prefix = [...host.prefix];
    if (this.#nameServer !== undefined) {
      const script = 'mount --bind "$0" /etc/resolv.conf && exec "$@"';
      prefix.push('unshare', '--mount', 'sh', '-c', script, join(this.#directory, 'resolv.conf'));
    }
    if (this.#equipment.hasClocks) {
      this.setClock(host, 0);
      prefix.push('env', `CHAOS_CLOCK=${this.#clockFile(host)}`, ...preloading('shifted-clock'));
    }
    if (this.#equipment.hasShortLogs) prefix.push(...preloading('short-log'));
    return prefix;
  }

  setClock(host: Host, offsetSeconds: number): void {
    const file = this.#clockFile(host);
    writeFileSync(`${file}.new`, String(offsetSeconds));
    renameSync(`${file}.new`, file);
  }

  /** The folder for the data of a peer or an agent. */
  diskOf({ name }: Host): string {
    const disk = join(this.#directory, name);
    if (existsSync(disk)) return disk;
    if (this.#equipment.hasDisks) this.#unmounts.push(mountTmpfs(disk, diskMegabytes));
    else mkdirSync(disk);
    return disk;
  }

  /** Shrinks the disk to its content. Throws if a write comes in between. */
  fillDisk(host: Host): Heal {
    const disk = this.diskOf(host);
    const resize = (size: string): void =>
      void execFileSync('mount', ['-o', `remount,size=${size}`, disk], { stdio: 'pipe' });
    const { blocks, bfree, bsize } = statfsSync(disk);
    resize(String((blocks - bfree + 1) * bsize));
    return () => resize(`${diskMegabytes}m`);
  }

  async close(): Promise<void> {
    await this.#nameServer?.kill();
    for (const unmount of this.#unmounts.splice(0)) unmount();
  }

  #clockFile({ name }: Host): string {
    return join(this.#directory, `${name}.clock`);
  }
}
