// A machine with a container engine. It has its own network, processes, cgroup and disk, so its cost can be counted apart from other load.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { present } from '../../src/lib/assert.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { dockerdCommand } from '../../test/apps/docker.ts';
import { until } from '../../test/e2e/until.ts';
import { Cgroup, type Slice, sliceOf } from './cgroup.ts';

const network = '10.77.0';
/** Of the benchmark itself, which is the machines' registry and client. */
export const ownAddress = `${network}.100`;
/** Where a machine has its disk. */
export const diskPath = '/var/lib';

export interface Engine {
  /** Starts its daemon. It may begin with variables. */
  readonly command: readonly string[];
  readonly socket: string;
}

export const docker: Engine = {
  command: [
    'container=orion',
    ...dockerdCommand,
    '--feature=containerd-snapshotter=false',
    '--exec-opt=native.cgroupdriver=cgroupfs',
    `--insecure-registry=${network}.0/24`,
    `--dns=${ownAddress}`,
  ],
  socket: '/run/docker.sock',
};

async function run([program = '', ...args]: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { maxBuffer: Infinity })).stdout;
}

export const shell = (script: string, ...args: readonly string[]): Promise<string> =>
  run(['sh', '-ec', script, 'sh', ...args]);

const onlyChildOf = ({ pid }: ChildProcess): number => Number(readOr(`/proc/${pid}/task/${pid}/children`));

/** Call it only in a network namespace of the benchmark. */
export async function createSwitch(): Promise<void> {
  await shell(`ip link set lo up
    ip link add lan address 02:77:00:00:01:00 up type bridge
    ip address add ${ownAddress}/24 dev lan`);
}

/** Process 1 of a machine. Its arguments are the machine's directory, and pairs of a hierarchy and the cgroup in it. */
const initScript = `cd "$1"; shift
while [ $# -gt 0 ]; do mount --bind "$2" "$1"; echo 0 > "$1/shell/cgroup.procs"; shift 2; done
mount -t tmpfs -o mode=755 none /run
mount -t tmpfs none /dev/shm
mount --bind disk ${diskPath}
mount --bind hosts /etc/hosts
cat /proc/sys/kernel/random/uuid > /run/boot-id
mount --bind /run/boot-id /proc/sys/kernel/random/boot_id
mount --make-rshared /
touch booted
while :; do sleep infinity & wait; done`;

export class Machine {
  readonly name: string;
  readonly address: string;
  /** Has its logs, and its disk as `disk`. */
  readonly directory: string;
  readonly cgroup: Cgroup;
  /** The commands that each boot starts once the engine listens, by the names of their logs. */
  readonly daemons = new Map<string, readonly string[]>();
  /** The CPU limit of orion and the engine, from the next boot on. */
  cores: number | undefined;
  /** From the next boot on. */
  engine: Engine | undefined = docker;
  /** The rate of its cable in each direction, from the next boot on. */
  megabits: number | undefined;
  readonly #number: number;
  /** By the names of their logs. */
  readonly #started = new Map<string, ChildProcess>();
  /** Zero while it is off. */
  #initPid = 0;

  /** It creates nothing yet. `parent` is the benchmark's directory. */
  constructor(parent: string, number: number) {
    this.#number = number;
    this.name = `node-${number}`;
    this.address = `${network}.${number}`;
    this.directory = join(parent, this.name);
    this.cgroup = new Cgroup(`${basename(parent)}-${number}`);
  }

  /** Its disk, as the benchmark sees it. */
  get disk(): string {
    return join(this.directory, 'disk');
  }

  /** Its /proc, as the benchmark sees it. */
  get proc(): string {
    return `/proc/${this.#initPid}/root/proc`;
  }

  /** Runs the program behind it as a command of the user, until the next boot. */
  get entrance(): readonly string[] {
    return this.#prefix('shell');
  }

  async create(): Promise<void> {
    await this.createDisk({ gibibytes: 8 });
    await this.boot();
  }

  /** A loop device of that size, or a new directory at `path`. Machines that boot later see it, too. */
  async createDisk(disk: { readonly gibibytes: number } | { readonly path: string }): Promise<void> {
    fs.mkdirSync(this.disk, { recursive: true });
    fs.writeFileSync(join(this.directory, 'hosts'), '127.0.0.1 localhost\n');
    const format = `cd "$1"; truncate -s "$2" image
      mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 image
      mount -o loop image disk`;
    await ('path' in disk
      ? shell('mkdir "$1"; mount --bind "$1" "$2"', disk.path, this.disk)
      : shell(format, this.directory, `${disk.gibibytes}G`));
  }

  async boot(): Promise<void> {
    const booted = join(this.directory, 'booted');
    fs.rmSync(booted, { force: true });
    this.cgroup.create();
    const unshare = 'unshare --net --mount --cgroup --pid --fork --mount-proc'.split(' ');
    const init = ['sh', '-ec', initScript, 'init', this.directory, ...[...this.cgroup.directories].flat()];
    const parent = this.#spawn('init', [...this.cgroup.prefix(''), ...unshare, ...init]);
    await until(`${this.name} has booted`, () => fs.existsSync(booted), 30_000);
    this.#initPid = onlyChildOf(parent);
    for (const directory of this.cgroup.directories.values())
      fs.writeFileSync(join(directory, 'shell/cgroup.procs'), String(parent.pid));
    if (this.cores !== undefined) this.cgroup.limitDaemons(this.cores);
    await this.#connect();
    if (this.engine !== undefined) {
      const socket = `/proc/${this.#initPid}/root${this.engine.socket}`;
      this.start('engine', this.engine.command);
      await until('the engine listens', () => fs.existsSync(socket), 60_000);
    }
    for (const [name, command] of this.daemons) this.start(name, command);
  }

  /** The cable goes first, so that no other machine sees a connection close. The disk keeps all writes. */
  async pullPlug(): Promise<void> {
    if (this.#initPid === 0) return;
    await shell(`ip link delete ${this.name}`);
    process.kill(this.#initPid, 'SIGKILL');
    this.#initPid = 0;
    await this.cgroup.remove();
  }

  /** Runs a command of the user, and resolves with its output. */
  run(...command: readonly string[]): Promise<string> {
    return run([...this.entrance, ...command]);
  }

  /** Starts a daemon. `command` may begin with variables. */
  start(name: string, command: readonly string[]): void {
    this.#started.set(name, this.#spawn(name, [...this.#prefix(sliceOf(name)), ...command]));
  }

  /** Ends one of its `daemons` as systemd would, and starts it again. */
  async restart(name: string): Promise<void> {
    const nsenter = present(this.#started.get(name), `${name} was started`);
    if (nsenter.exitCode === null && nsenter.signalCode === null) {
      const pid = onlyChildOf(nsenter);
      if (pid > 0) process.kill(pid, 'SIGTERM');
      await once(nsenter, 'exit');
    }
    this.start(name, present(this.daemons.get(name), `${name} is a daemon`));
  }

  logOf(name: string): string {
    return readOr(join(this.directory, `${name}.log`));
  }

  async #connect(): Promise<void> {
    const card = `name eth0 address 02:77:00:00:00:0${this.#number} netns ${this.#initPid}`;
    await shell(`ip link add ${this.name} master lan up type veth peer ${card}`);
    const script = `ip link set lo up; ip link set eth0 up
      ip address add ${this.address}/24 dev eth0; ip route add default via ${ownAddress}`;
    await this.run('sh', '-ec', script);
    if (this.megabits === undefined) return;
    const limit = `tc qdisc add dev "$1" root tbf rate ${this.megabits}mbit burst 256kb latency 5ms`;
    await Promise.all([shell(limit, this.name), this.run('sh', '-ec', limit, 'sh', 'eth0')]);
  }

  #prefix(slice: Slice): readonly string[] {
    const enter = `nsenter --target ${this.#initPid} --net --mount --cgroup --pid`;
    const environment = `env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=${diskPath}`;
    return [...this.cgroup.prefix(slice), ...`${enter} ${environment}`.split(' ')];
  }

  #spawn(name: string, [program = '', ...args]: readonly string[]): ChildProcess {
    const log = fs.openSync(join(this.directory, `${name}.log`), 'a');
    const child = spawn(program, args, { stdio: ['ignore', log, log] });
    child.unref();
    fs.closeSync(log);
    return child;
  }
}

type Side = 'orion' | 'compose' | 'release';

export const machinesIn = (directory: string): Readonly<Record<Side, readonly Machine[]>> => ({
  orion: [1, 2, 3].map((number) => new Machine(directory, number)),
  compose: [4, 5, 6].map((number) => new Machine(directory, number)),
  release: [7, 8, 9].map((number) => new Machine(directory, number)),
});
