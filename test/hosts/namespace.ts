// A network namespace of our own. It has no name and no file: it exists as long as its holder (holder.ts) runs, which ends
// with this process at the latest.

import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import { projectRoot } from '../e2e/program.ts';
import type { Target } from './holder.ts';
import { endAllBeside, pidsBeside } from './processes.ts';

const holderFile = join(projectRoot, 'dist/test/hosts/holder.js');

/** Why there can be no namespaces here; undefined where they work. */
export const whyNoNamespaces = findObstacle();

function findObstacle(): string | undefined {
  if (process.platform !== 'linux') return 'only Linux has network namespaces';
  if (process.getuid?.() !== 0) return 'only root may make network namespaces';
  if (spawnSync('ip', ['-V']).status !== 0) return '`ip` is not installed (package iproute2)';
  const { status, stderr } = spawnSync('unshare', ['--net', 'true'], { encoding: 'utf8' });
  return status === 0 ? undefined : `no network namespaces here: ${stderr}`;
}

export class Namespace {
  readonly #holder: ChildProcess;
  readonly #hasMounts: boolean;
  /** By host and port. */
  readonly #entrances = new Map<string, Promise<string>>();

  private constructor(holder: ChildProcess, hasMounts: boolean) {
    this.#holder = holder;
    this.#hasMounts = hasMounts;
  }

  /** With `hostsFile` it also has its own mounts, and that file as /etc/hosts. */
  static async start(hostsFile?: string): Promise<Namespace> {
    const kinds = hostsFile === undefined ? ['--net'] : ['--net', '--mount'];
    const holder = spawn('unshare', [...kinds, process.execPath, holderFile], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      detached: true, // a signal to the group of this process leaves it time to clean up
    });
    const exited = once(holder, 'exit').then(([code]) => {
      throw new Error(`the holder of a network namespace ended with ${code}`);
    });
    await Promise.race([once(holder, 'message'), exited]);
    exited.catch(() => {}); // it ends in time
    const namespace = new Namespace(holder, hostsFile !== undefined);
    if (hostsFile !== undefined) namespace.do('mount', '--bind', hostsFile, '/etc/hosts');
    namespace.do('ip', 'link', 'set', 'lo', 'up');
    return namespace;
  }

  get #pid(): number {
    return present(this.#holder.pid, 'the holder runs');
  }

  /** As `ip link` names it. */
  get netns(): string {
    return String(this.#pid);
  }

  /** Starts the program behind it in the namespace, under the same pid. */
  get prefix(): readonly string[] {
    const enter = ['nsenter', `--net=/proc/${this.#pid}/ns/net`];
    if (!this.#hasMounts) return [...enter, '--'];
    // Entering a mount namespace resets the working directory.
    return [
      'sh',
      '-c',
      `exec ${enter.join(' ')} --mount=/proc/${this.#pid}/ns/mnt -- env -C "$PWD" "$@"`,
      'sh',
    ];
  }

  /** Runs a short command there and returns its output. Throws what it says if it fails. */
  do(...command: string[]): string {
    const [nsenter = '', ...args] = [...this.prefix, ...command];
    return execFileSync(nsenter, args, { stdio: ['ignore', 'pipe', 'pipe'], encoding: 'utf8' });
  }

  /** Makes an interface `name` here and `eth0` in `other`, with a cable between them. */
  wire(name: string, other: Namespace): void {
    this.do('ip', 'link', 'add', name, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', other.netns);
  }

  /** An address on loopback of this machine whose connections lead to `target`, from inside the namespace. */
  entrance(target: Target): Promise<string> {
    const key = `${target.host} ${target.port}`;
    const entrance = this.#entrances.get(key) ?? this.#openEntrance(target);
    this.#entrances.set(key, entrance);
    return entrance;
  }

  async #openEntrance(target: Target): Promise<string> {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    await new Promise<void>((resolve, reject) => {
      this.#holder.send(target, server, (error) => (error === null ? resolve() : reject(error)));
    });
    server.close(); // the holder has it now
    return `127.0.0.1:${port}`;
  }

  /** The processes in it. */
  pids(): number[] {
    return pidsBeside(this.#pid);
  }

  /** Kills these. */
  endAll(): Promise<void> {
    return endAllBeside(this.#pid);
  }

  /** Kills every process in it; with the last one, the kernel removes it. */
  async close(): Promise<void> {
    if (this.#holder.exitCode !== null || this.#holder.signalCode !== null) return;
    const exited = once(this.#holder, 'exit');
    this.#holder.disconnect();
    await exited;
  }
}
