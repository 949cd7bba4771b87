// A Docker engine with its own containerd and directories, in a box. It changes only the firewall of that box.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unmountBelow } from '../agent/containers/engine.ts';
import { until } from '../e2e/until.ts';

export class TestDocker {
  readonly directory = mkdtempSync(join(tmpdir(), 'orion-docker-'));
  readonly socket = join(this.directory, 'docker.sock');
  readonly #prefix: readonly string[];
  readonly #environment: NodeJS.ProcessEnv;
  readonly #daemons: ChildProcess[] = [];

  private constructor(prefix: readonly string[], root: string) {
    const PATH = [join(root, 'usr/bin'), join(root, 'usr/sbin'), process.env['PATH']].join(':');
    this.#prefix = prefix;
    this.#environment = { PATH, HOME: this.directory, DOCKER_HOST: `unix://${this.socket}` };
  }

  /** `root`: where docker.io, containerd and tini are installed or unpacked, such as `/`. */
  static async start(prefix: readonly string[], root: string): Promise<TestDocker> {
    const engine = new TestDocker(prefix, root);
    try {
      await engine.#serve();
      return engine;
    } catch (error) {
      const log = readFileSync(join(engine.directory, 'log'), 'utf8');
      await engine.#close();
      throw new Error(`Docker did not start:\n${log}`, { cause: error });
    }
  }

  /** `docker ARGS`. */
  cli(...args: readonly string[]): string {
    return execFileSync('docker', args, { env: this.#environment, encoding: 'utf8', stdio: 'pipe' });
  }

  async remove(): Promise<void> {
    const containers = this.cli('ps', '--all', '--quiet').split('\n').filter(Boolean);
    try {
      if (containers.length > 0) this.cli('rm', '--force', ...containers);
    } finally {
      await this.#close();
    }
  }

  async #serve(): Promise<void> {
    const at = (name: string): string => join(this.directory, name);
    writeFileSync(
      at('containerd.toml'),
      `version = 2
root = "${at('containerd')}"
state = "${at('state')}"
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]
[grpc]
address = "${at('containerd.sock')}"
`,
    );
    const settings = {
      hosts: [`unix://${this.socket}`],
      containerd: at('containerd.sock'),
      'data-root': at('root'),
      'exec-root': at('run'),
      pidfile: at('pid'),
      'deprecated-key-path': at('key.json'),
      'exec-opts': ['native.cgroupdriver=cgroupfs'],
    };
    writeFileSync(at('daemon.json'), JSON.stringify(settings));
    this.#spawn('containerd', '--config', at('containerd.toml'));
    this.#spawn('dockerd', '--config-file', at('daemon.json'));
    await until('Docker responds', () => this.cli('version'), 60_000);
  }

  #spawn(...command: readonly string[]): void {
    const [program = '', ...args] = [...this.#prefix, ...command];
    const log = openSync(join(this.directory, 'log'), 'a');
    this.#daemons.unshift(spawn(program, args, { env: this.#environment, stdio: ['ignore', log, log] }));
    closeSync(log);
  }

  async #close(): Promise<void> {
    for (const daemon of this.#daemons) if (daemon.kill('SIGTERM')) await once(daemon, 'exit');
    unmountBelow(this.directory);
    rmSync(this.directory, { recursive: true, force: true });
  }
}
