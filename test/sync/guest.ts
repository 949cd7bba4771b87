// A machine with a kernel of its own, which has DRBD: User-Mode Linux. A power cut loses its page cache, and that of its drive.
//
// It runs an agent and perhaps Podman, and no systemd, since this kernel starts programs slowly. Its peer is a process of the host.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createConnection } from 'node:net';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import type { Peer } from '../e2e/peer.ts';
import { prioritize } from '../e2e/priority.ts';
import { type Program, projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { run } from '../machines/machine.ts';
import { Drive, type FileSystem } from './drive.ts';

export const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');

export const agentDirectory = '/var/lib/orion';

/** Runs a script in the shell that a guest serves, and returns its output. Throws if it fails. */
export async function runOn(host: string, script: string): Promise<string> {
  const socket = createConnection({
    host,
    port: 2_000,
    signal: AbortSignal.timeout(300_000),
  });
  socket.write(`(set -e\n${script}\n) < /dev/null 2>&1; echo "[status $?]"; exit\n`);
  let text = '';
  for await (const part of socket) {
    const [, output, status] = /^(.*)\[status (\d+)\]\n$/s.exec((text += String(part))) ?? [];
    if (status === '0') return output?.trim() ?? '';
    if (status !== undefined) break;
  }
  throw new Error(`${host}: ${script}: ${text}`);
}

interface GuestSetup {
  readonly fileSystem: FileSystem;
  readonly hasPodman: boolean;
}

export class Guest {
  readonly name: string;
  readonly address: string;
  readonly peer: Peer;
  readonly drive: Drive;
  readonly #number: number;
  readonly #agent: Program;
  #cpu: number;
  #setup: GuestSetup = { fileSystem: 'ext4', hasPodman: true };
  #kernel: ChildProcess | undefined;

  /** `agent` is never started on the host. It has the credentials and the arguments. */
  constructor(number: number, agent: Program, peer: Peer) {
    this.name = agent.id;
    this.address = `10.78.0.${10 + number}`;
    this.peer = peer;
    this.drive = new Drive(agent.id, agent.dataDir);
    this.#number = number;
    this.#agent = agent;
    this.#cpu = number % availableParallelism();
  }

  get isOn(): boolean {
    return this.#kernel !== undefined;
  }

  async create(setup = this.#setup): Promise<void> {
    const { dataDir } = this.#agent;
    this.#setup = setup;
    await this.drive.create(setup.fileSystem, dataDir);
    await run('sh', [
      '-ec',
      `ip tuntap add ${this.name} mode tap vnet_hdr; ip link set ${this.name} master lan up`,
    ]);
    fs.writeFileSync(`${dataDir}.sh`, this.#startScript);
  }

  get #startScript(): string {
    const { dataDir, args, mainFile } = this.#agent;
    const command = [
      // As the CPU weight of its unit does. Its children get the normal priority.
      'chrt --reset-on-fork --other 0 nice -n -15',
      process.execPath,
      '--no-opt',
      mainFile,
      ...args.map((one) => (one === dataDir ? agentDirectory : one)),
    ];
    const env = 'ORION_NAMES=off NODE_OPTIONS="--v8-pool-size=1 --max-semi-space-size=1"';
    return `echo $$ > /run/agent.pid; ${env} exec ${command.join(' ')}`;
  }

  /** While it is off: copies the agent's directory from its disk back to the host. */
  saveAgentDirectory(): Promise<void> {
    return this.drive.save(this.#agent.dataDir);
  }

  async powerOn(): Promise<void> {
    if (!this.peer.running) this.peer.start();
    prioritize(this.peer.pid);
    if (this.isOn) return;
    const { name, address, drive } = this;
    const kernel = [
      'env',
      ...drive.variables,
      `${programs}/uml/usr/bin/linux.uml`,
      ...`mem=1024M rootfstype=hostfs ro ubd0=${drive.file} uml_dir=/dev/shm con=null con0=null,fd:1`.split(
        ' ',
      ),
      `vec0:transport=tap,gro=1,ifname=${name},mac=02:78:00:00:00:0${this.#number}`,
      `init=${projectRoot}/test/sync/guest-init.sh`,
      ...Object.entries({ name, address, programs, ...this.#setup, start: `${this.#agent.dataDir}.sh` }).map(
        (pair) => pair.join('='),
      ),
    ];
    // The kernel traces its processes, which is several times faster on one CPU. They all end with PID 1.
    const pinned = ['sh', '-c', `taskset -c ${this.#cpu} "$@"; exit`, 'sh'];
    const log = fs.openSync(this.#agent.logFile, 'a');
    this.#kernel = spawn('unshare', ['--pid', '--kill-child', ...pinned, ...kernel], {
      env: { PATH: process.env['PATH'], TMPDIR: '/dev/shm' },
      stdio: ['ignore', log, log],
    });
    fs.closeSync(log);
    await until(`${name} has booted`, () => this.run('true'));
  }

  /** Moves the kernel and its processes, of which some may have ended. */
  async pin(cpu: number): Promise<void> {
    if (this.#cpu === cpu % availableParallelism()) return;
    this.#cpu = cpu % availableParallelism();
    await run('sh', [
      '-c',
      `for pid in $(pgrep -f 'ubd[0]=${this.drive.file}'); do taskset -pc ${this.#cpu} $pid || :; done`,
    ]);
  }

  async pullPlug(): Promise<void> {
    const kernel = this.#kernel;
    if (kernel === undefined) return;
    this.#kernel = undefined;
    process.kill(
      Number.parseInt(fs.readFileSync(`/proc/${kernel.pid}/task/${kernel.pid}/children`, 'utf8'), 10),
      'SIGKILL',
    );
    await Promise.all([once(kernel, 'exit'), this.peer.kill()]);
  }

  /** Runs a script as root, and returns its output. Throws if it fails. */
  run(script: string): Promise<string> {
    return runOn(this.address, script);
  }

  /** It stays away until {@link startAgent}. SIGUSR2 is the shutdown of its machine. */
  async stopAgent(signal: 'KILL' | 'TERM' | 'USR2'): Promise<void> {
    await this.run(
      `touch /run/no-agent; pid=$(cat /run/agent.pid); kill -${signal} $pid; while [ -e /proc/$pid ]; do sleep 0.3; done`,
    );
  }

  /** Restarts the agent with another build, which later boots run, too. Its replicas and its tunnel keep running. */
  async replaceAgent(mainFile: string): Promise<void> {
    this.#agent.mainFile = mainFile;
    const file = `${this.#agent.dataDir}.sh`;
    // The guest has cached the file of the host, so it gets one in its own layer.
    await this.run(`cat > ${file} <<'END'\n${this.#startScript}\nEND`);
    fs.writeFileSync(file, this.#startScript);
    await this.stopAgent('TERM');
    await this.startAgent();
  }

  async killTunnel(): Promise<void> {
    await this.run('kill -9 $(pgrep -f "devices/tunnel-mai[n]")');
  }

  /** From its next link until its next boot, its images are not write-through. */
  async ignoreSyncAttribute(): Promise<void> {
    await this.run(`chattr -S ${agentDirectory}/volumes/.devices/*/image; ln -sf true /usr/bin/chattr`);
  }

  /** Lets this share of DRBD's writes to its disk fail. */
  async failWrites(percent: number): Promise<void> {
    await this.run(`cd /sys/module/drbd/parameters; echo 16 > enable_faults; echo ${percent} > fault_rate`);
  }

  async startAgent(): Promise<void> {
    await this.run('rm -f /run/no-agent');
  }
}
