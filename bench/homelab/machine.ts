// A machine with Docker. It has its own network, processes, cgroup and disk, so its cost can be counted apart from other load.

import { execFile, spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { dockerdCommand } from '../../test/apps/docker.ts';
import { until } from '../../test/e2e/until.ts';
import { Cgroup, type Slice } from './cgroup.ts';

const network = '10.77.0';
/** Of the benchmark itself, which is the machines' registry and client. */
export const ownAddress = `${network}.100`;
/** Where a machine has its disk. */
export const diskPath = '/var/lib';

async function run([program = '', ...args]: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { maxBuffer: Infinity })).stdout;
}

export const shell = (script: string, ...args: readonly string[]): Promise<string> =>
  run(['sh', '-ec', script, 'sh', ...args]);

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
  /** The commands that each boot starts once Docker listens, by the names of their logs. */
  readonly daemons = new Map<string, readonly string[]>();
  /** The CPU limit of orion and the engine, from the next boot on. */
  cores: number | undefined;
  readonly #number: number;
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

  async create(): Promise<void> {
    await shell(
      `mkdir -p "$1/disk"; cd "$1"
      echo '127.0.0.1 localhost' > hosts
      truncate -s 8G image
      mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 image
      mount -o loop image disk`,
      this.directory,
    );
    await this.boot();
  }

  async boot(): Promise<void> {
    const booted = join(this.directory, 'booted');
    fs.rmSync(booted, { force: true });
    this.cgroup.create();
    const unshare = 'unshare --net --mount --cgroup --pid --fork --mount-proc'.split(' ');
    const init = ['sh', '-ec', initScript, 'init', this.directory, ...[...this.cgroup.directories].flat()];
    const pid = this.#spawn('init', [...this.cgroup.prefix(''), ...unshare, ...init]);
    await until(`${this.name} has booted`, () => fs.existsSync(booted), 30_000);
    this.#initPid = Number(readOr(`/proc/${pid}/task/${pid}/children`));
    for (const directory of this.cgroup.directories.values())
      fs.writeFileSync(join(directory, 'shell/cgroup.procs'), String(pid));
    if (this.cores !== undefined) this.cgroup.limitDaemons(this.cores);
    await this.#connect();
    this.start('docker', [
      'container=orion',
      ...dockerdCommand,
      '--feature=containerd-snapshotter=false',
      '--exec-opt=native.cgroupdriver=cgroupfs',
      `--insecure-registry=${network}.0/24`,
      `--dns=${ownAddress}`,
    ]);
    await until('Docker listens', () => fs.existsSync(`/proc/${this.#initPid}/root/run/docker.sock`), 60_000);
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
    return run([...this.#prefix('shell'), ...command]);
  }

  /** Starts a daemon. `command` may begin with variables. */
  start(name: string, command: readonly string[]): void {
    this.#spawn(name, [...this.#prefix('daemons'), ...command]);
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
  }

  #prefix(slice: Slice): readonly string[] {
    const enter = `nsenter --target ${this.#initPid} --net --mount --cgroup --pid`;
    const environment = `env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=${diskPath}`;
    return [...this.cgroup.prefix(slice), ...`${enter} ${environment}`.split(' ')];
  }

  #spawn(name: string, [program = '', ...args]: readonly string[]): number | undefined {
    const log = fs.openSync(join(this.directory, `${name}.log`), 'a');
    const child = spawn(program, args, { stdio: ['ignore', log, log] });
    child.unref();
    fs.closeSync(log);
    return child.pid;
  }
}

type Side = 'orion' | 'compose' | 'release';

export const machinesIn = (directory: string): Readonly<Record<Side, readonly Machine[]>> => ({
  orion: [1, 2, 3].map((number) => new Machine(directory, number)),
  compose: [4, 5, 6].map((number) => new Machine(directory, number)),
  release: [7, 8, 9].map((number) => new Machine(directory, number)),
});
