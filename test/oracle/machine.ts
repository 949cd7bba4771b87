// A machine with a container engine, and its own /etc, /run and /srv. Projects are in /srv.
//
// M1. A reboot loses what a real one does: processes, mounts, /run, interfaces, routes and firewall rules. The boot id changes.

import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Engine } from '../../src/platform/engine/engine.ts';
import { isDocker } from '../apps/engine-name.ts';
import { type LabEngine, startEngine } from '../apps/engines.ts';
import type { Outcome } from '../cli/terminal.ts';
import { projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import type { Box } from '../hosts/box.ts';

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
export const composeProgram = join(programs, 'compose/bin/docker-compose');

/** A busy machine may take that long. */
const timeoutMs = 120_000;

/** With that variable, it would be a client of the socket. */
const localPodman = ['env', '-u', 'CONTAINER_HOST', 'podman'];

const install = `cd "$0"; mkdir etc etc-work srv
mount -t overlay -o lowerdir=/etc,upperdir=etc,workdir=etc-work none /etc
echo 127.0.0.1 localhost > /etc/hosts
ln -sfn "/usr/share/zoneinfo/$1" /etc/localtime; echo "$1" > /etc/timezone
mount --bind srv /srv
for directory in /run /dev/shm; do mount -t tmpfs none $directory; done
mount --make-rshared /`;

/** Removes what the kernel would lose in a reboot (M1). $0 has the new boot id. */
const forget = `for link in $(ip -o link | sed -E 's/^[0-9]+: ([^:@]+).*/\\1/' | grep -vxE 'lo|eth0'); do ip link delete $link || true; done
nft flush ruleset
ip route flush scope global
find /run /dev/shm -mindepth 1 -delete
mount --bind "$0" /proc/sys/kernel/random/boot_id`;

export interface Container {
  readonly Id: string;
  readonly Name: string;
  readonly Config: { readonly Labels: Readonly<Record<string, string>> };
  readonly State: {
    readonly Status: string;
    readonly Pid: number;
    readonly StartedAt: string;
    readonly Health?: { readonly Status: string };
  };
}

export class Machine {
  readonly box: Box;
  readonly engine: LabEngine;
  /** For its users and its agent, each as NAME=VALUE. */
  readonly variables: readonly string[];
  readonly #api: Engine;
  readonly #mountsAtBoot: ReadonlySet<string>;

  private constructor(box: Box, engine: LabEngine) {
    this.box = box;
    this.engine = engine;
    this.variables = [
      ...['DOCKER_HOST', 'CONTAINER_HOST'].map((name) => `${name}=unix://${engine.socket}`),
      `PATH=${[engine.wrapPodman?.() ?? [], process.env['PATH'] ?? []].flat().join(':')}`,
    ];
    this.#api = new Engine(() => engine.socket);
    this.#mountsAtBoot = new Set(this.#mounts().map(({ id }) => id));
  }

  /** `box` must have its own mounts. `files`: those of the image. */
  static async start(box: Box, zone: string, files: string): Promise<Machine> {
    box.inside.do('sh', '-ec', install, box.directory, zone);
    return new Machine(box, await startEngine(box, files));
  }

  /** Runs a command as a user of this machine, in `directory`. */
  run(directory: string, ...words: readonly string[]): Promise<Outcome> {
    return this.box.run('env', ['-C', directory, '-u', 'TZ', ...this.variables, ...words]);
  }

  async compose(project: string, ...args: readonly string[]): Promise<Outcome> {
    let outcome: Outcome | undefined;
    const ended = this.run(`/srv/${project}`, composeProgram, ...args).then((one) => (outcome = one));
    if (isDocker) return ended;
    return until('Compose exits', async () => {
      if (outcome === undefined) await this.containersOf(project);
      return outcome;
    });
  }

  /** Podman needs systemd for its health checks, so this runs them. */
  async containersOf(project: string): Promise<readonly Container[]> {
    const filters = encodeURIComponent(JSON.stringify({ label: [`test.project=${project}`] }));
    const all = await this.#api.ask<readonly { Id: string }[]>({
      method: 'GET',
      path: `/containers/json?all=true&filters=${filters}`,
      timeoutMs,
    });
    const inspect = async (id: string): Promise<Container> => {
      const one = await this.#api.ask<Container>({
        method: 'GET',
        path: `/containers/${id}/json`,
        timeoutMs,
      });
      if (!isDocker && one.State.Status === 'running' && one.State.Health?.Status)
        await this.run('/', ...localPodman, 'healthcheck', 'run', id);
      return one;
    };
    return Promise.all(all.map(({ Id }) => inspect(Id)));
  }

  /** As `docker ACTION NAME`. */
  control(action: 'start' | 'stop' | 'restart', { Name }: Container): Promise<void> {
    return this.#api.perform({ method: 'POST', path: `/containers${Name}/${action}`, timeoutMs });
  }

  /** As `docker exec NAME WORDS`. */
  async exec({ Name }: Container, words: readonly string[]): Promise<void> {
    const post = { method: 'POST', timeoutMs } as const;
    const body = { Cmd: words, AttachStdout: true };
    const { Id } = await this.#api.ask<{ Id: string }>({ ...post, path: `/containers${Name}/exec`, body });
    await this.#api.perform({ ...post, path: `/exec/${Id}/start`, body: {} });
  }

  /** Runs a command in the namespaces of a container, which costs a fraction of {@link exec}. Undefined if it fails. */
  enter({ State }: Container, ...words: readonly string[]): Promise<string | undefined> {
    const namespaces = [`--target=${State.Pid}`, '--mount', '--net', '--uts', '--pid'];
    return new Promise((resolve) => {
      const options = { env: { PATH: '/bin:/usr/bin' } };
      execFile('nsenter', [...namespaces, ...words], options, (error, stdout) =>
        resolve(error ? undefined : stdout),
      );
    });
  }

  /** The programs of the box must have been stopped. The caller starts them again. */
  async reboot(): Promise<void> {
    const unlessStopped = isDocker
      ? []
      : await this.#podman('ps', '-q', '--filter=restart-policy=unless-stopped');
    if (!isDocker) await this.#podman('stop', '--all');
    await this.engine.restart(async () => {
      await this.box.inside.endAll();
      for (const { id, point } of this.#mounts().toReversed())
        if (!this.#mountsAtBoot.has(id)) await this.box.run('umount', ['--lazy', point]);
      for (const name of isDocker ? [] : ['run', 'tmp', 'helpers/state/aardvark-dns'])
        fs.rmSync(join(this.engine.directory, name), { recursive: true, force: true });
      const bootId = join(this.box.directory, randomUUID());
      fs.writeFileSync(bootId, `${randomUUID()}\n`);
      this.box.inside.do('sh', '-ec', forget, bootId);
    });
    if (isDocker) return;
    // In place of podman-restart.service, by Docker's rules.
    const always = await this.#podman('ps', '-qa', '--filter=restart-policy=always');
    for (const id of [...always, ...unlessStopped]) await this.#podman('start', id);
  }

  /** Returns the words of its output. */
  async #podman(...args: readonly string[]): Promise<readonly string[]> {
    const { exitCode, stdout, stderr } = await this.run('/', ...localPodman, ...args);
    if (exitCode !== 0) throw new Error(`podman ${args.join(' ')}: ${stderr}`);
    return stdout.match(/\S+/g) ?? [];
  }

  #mounts(): readonly { readonly id: string; readonly point: string }[] {
    const lines = this.box.inside.do('cat', '/proc/self/mountinfo').trim().split('\n');
    return lines.map((line) => line.split(' ')).map(([id = '', , , , point = '']) => ({ id, point }));
  }
}
