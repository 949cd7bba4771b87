// A container engine of a test file's own: podman with its own storage, on a socket in a temporary folder, and an image without a registry.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, delimiter, join } from 'node:path';
import { removeTestDirectory } from '../../e2e/leftovers.ts';
import { timeoutWithin, until } from '../../e2e/until.ts';

/** Its root file system is busybox, with a user `app` beside root. */
export const image = 'localhost/orion-test/busybox:1';

const commands = [
  'cat',
  'echo',
  'env',
  'false',
  'head',
  'id',
  'kill',
  'ls',
  'nc',
  'printf',
  'pwd',
  'seq',
  'sh',
  'sleep',
];
const helperDirectories = ['/usr/libexec/podman', '/usr/lib/podman'];
const more = ['stty', 'tail', 'tar', 'touch', 'true'];

export const findProgram = (name: string): string | undefined =>
  [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin', '/sbin']
    .map((directory) => join(directory, name))
    .find((path) => existsSync(path));

/** Why there can be no containers here; undefined where they work. */
export function noContainers(): string | undefined {
  if (process.platform !== 'linux') return 'only Linux has containers';
  if (process.getuid?.() !== 0) return 'the test starts an engine as root';
  const missing = ['podman', 'runc', 'busybox'].filter((name) => findProgram(name) === undefined);
  return missing.length === 0 ? undefined : `not installed here: ${missing.join(', ')}`;
}

/** Removes what an engine keeps mounted in its own directories. */
function unmountBelow(directory: string): void {
  const places = readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[4] ?? '');
  for (const place of places.filter((one) => one.startsWith(`${directory}/`)).toReversed())
    execFileSync('umount', ['--lazy', place]);
}

export class TestEngine {
  readonly directory = mkdtempSync(join(tmpdir(), 'orion-engine-'));
  readonly socket = join(this.directory, 'podman.sock');
  /** Those of the image, as a tar file. */
  readonly files = join(this.directory, 'files.tar');
  #close = (): Promise<void> => Promise.resolve();

  #prefix: readonly string[] = [];
  /** Holds the namespace of the bridges, until its input closes. */
  #network: ChildProcess | undefined;

  /**
   * `prefix`: a command that runs Podman in a network namespace (test/hosts/box.ts). Without one, Podman and containers with
   * `network: host` share this machine's network, but bridges, routes and firewall rules go into a namespace of the engine.
   */
  static async start(prefix: readonly string[] = []): Promise<TestEngine> {
    const engine = new TestEngine();
    engine.#prefix = prefix;
    if (prefix.length === 0) await engine.#createNetwork();
    await engine.#prepare();
    return engine;
  }

  /** Runs a command where the bridges and the published ports are. */
  get networkPrefix(): readonly string[] {
    return this.#network === undefined
      ? this.#prefix
      : ['nsenter', `--net=/proc/${this.#network.pid}/ns/net`];
  }

  /** `podman ARGS`, with the storage of this engine. */
  podman(...args: readonly string[]): string {
    const [program = '', ...rest] = [...this.#command, ...args];
    const limit = { timeout: timeoutWithin(600_000), killSignal: 'SIGKILL' } as const;
    return execFileSync(program, rest, { env: this.#environment, encoding: 'utf8', stdio: 'pipe', ...limit });
  }

  /** The same, for tests that also run on Docker. */
  readonly cli = (...args: readonly string[]): string => this.podman(...args);

  /** Returns a directory for PATH, in which `podman` uses this engine, as that of a real machine does. */
  wrapPodman(): string {
    const directory = join(this.directory, 'bin');
    const variables = Object.entries(this.#environment).map(([name, value]) => `${name}=${value}`);
    const words = ['env', ...variables, ...this.#command].map((word) => `'${word}'`);
    mkdirSync(directory);
    writeFileSync(join(directory, 'podman'), `#!/bin/sh\nexec ${words.join(' ')} "$@"\n`, { mode: 0o755 });
    return directory;
  }

  /** Builds `name` from the test image and further lines of a Dockerfile. */
  build(name: string, ...lines: readonly string[]): void {
    const context = mkdtempSync(join(this.directory, 'build-'));
    writeFileSync(join(context, 'Dockerfile'), [`FROM ${image}`, ...lines].join('\n'));
    // The OCI format has no HEALTHCHECK.
    this.podman('build', '--quiet', '--format', 'docker', '--layers=false', '--tag', name, context);
  }

  async serve(): Promise<void> {
    const [program, ...args] = [
      ...this.#command,
      'system',
      'service',
      '--time',
      '0',
      `unix://${this.socket}`,
    ];
    // Its monitors leave files where it was started.
    const service = spawn(program, args, { cwd: this.directory, env: this.#environment, stdio: 'ignore' });
    const ended = once(service, 'exit');
    this.#close = async () => {
      service.kill('SIGKILL');
      await ended;
      rmSync(this.socket, { force: true });
    };
    await until('the engine listens', () => existsSync(this.socket));
  }

  /** The engine goes; its containers stay. */
  async stop(): Promise<void> {
    await this.#close();
  }

  async restart(meanwhile?: () => Promise<void>): Promise<void> {
    await this.stop();
    await meanwhile?.();
    await this.serve();
  }

  async remove(): Promise<void> {
    await this.stop();
    // Containers that share a namespace go before their owners, which are older. `--depend` does not work with `--all`.
    const joined = this.podman('ps', '--all', '--quiet', '--sort=created', '--filter=label=orion.owners');
    for (const id of (joined.match(/\w+/g) ?? []).toReversed())
      this.podman('rm', '--force', '--time', '0', id);
    this.podman('rm', '--all', '--force', '--time', '0');
    await this.#endMonitors();
    this.#network?.kill();
    unmountBelow(this.directory);
    await removeTestDirectory(this.directory);
  }

  /**
   * Podman keeps a monitor for five minutes after each command in a container. A monitor that exits starts `podman container
   * cleanup`, which mounts the storage again.
   */
  async #endMonitors(): Promise<void> {
    await until('no process uses the storage of the engine', () => {
      const monitors = this.#pidsOf('conmon');
      for (const pid of monitors) {
        try {
          process.kill(pid, 'SIGKILL');
        } catch {
          // It has exited.
        }
      }
      return monitors.length === 0 && this.#pidsOf('podman').length === 0;
    });
  }

  /** The processes of `name` that have a path of this engine as an argument. */
  #pidsOf(name: string): number[] {
    return readdirSync('/proc')
      .filter((entry) => /^\d+$/.test(entry))
      .filter((pid) => {
        try {
          const [program = '', ...args] = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
          return basename(program) === name && args.some((arg) => arg.startsWith(`${this.directory}/`));
        } catch {
          return false; // It has exited.
        }
      })
      .map(Number);
  }

  get #command(): readonly string[] {
    const at = (name: string): string => join(this.directory, name);
    return [...this.#prefix, 'podman', '--root', at('root'), '--runroot', at('run'), '--tmpdir', at('tmp')];
  }

  get #environment(): NodeJS.ProcessEnv {
    const { PATH } = process.env;
    return {
      PATH,
      HOME: this.directory,
      TMPDIR: this.directory, // For the contexts and cache mounts of builds.
      CONTAINERS_CONF: join(this.directory, 'containers.conf'),
      CONTAINERS_REGISTRIES_CONF: join(this.directory, 'registries.conf'),
    };
  }

  /**
   * All Podmans of root would share one DNS server, which listens in the network namespace of the first. So netavark gets another
   * directory for it. Returns the directory of the wrapper.
   */
  #wrapNetavark(): string {
    const directory = join(this.directory, 'helpers');
    const netavark = helperDirectories.map((one) => join(one, 'netavark')).find((path) => existsSync(path));
    mkdirSync(directory);
    const script = `#!/bin/sh
for word; do
  shift
  [ "$word" = /run/containers/networks ] && word='${directory}/state'
  set -- "$@" "$word"
done
exec ${this.#network === undefined ? '' : this.networkPrefix.join(' ')} '${netavark}' "$@"
`;
    mkdirSync(join(directory, 'state'));
    if (netavark !== undefined) writeFileSync(join(directory, 'netavark'), script, { mode: 0o755 });
    return directory;
  }

  async #createNetwork(): Promise<void> {
    const holder = spawn('unshare', ['--net', 'sh', '-c', 'ip link set lo up; echo; exec cat']);
    this.#network = holder;
    await once(holder.stdout, 'readable');
  }

  async #prepare(): Promise<void> {
    // As much as this machine permits.
    const conf = `[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
helper_binaries_dir = ${JSON.stringify([this.#wrapNetavark(), ...helperDirectories])}
[network]
network_config_dir = "${join(this.directory, 'networks')}"
`;
    writeFileSync(join(this.directory, 'containers.conf'), conf);
    writeFileSync(
      join(this.directory, 'registries.conf'),
      '[[registry]]\nlocation = "127.0.0.1"\ninsecure = true\n',
    );
    const files = join(this.directory, 'files');
    for (const directory of ['bin', 'etc', 'tmp', 'work'])
      mkdirSync(join(files, directory), { recursive: true });
    copyFileSync(findProgram('busybox') ?? '', join(files, 'bin/busybox'));
    chmodSync(join(files, 'bin/busybox'), 0o755);
    for (const name of [...commands, ...more]) symlinkSync('busybox', join(files, 'bin', name));
    writeFileSync(join(files, 'etc/passwd'), 'root:x:0:0::/:/bin/sh\napp:x:1000:1000::/:/bin/sh\n');
    writeFileSync(join(files, 'etc/group'), 'root:x:0:\napp:x:1000:\n');
    // All Podmans of root share a cache of digests, by which one would skip a layer that another has pulled.
    writeFileSync(join(files, 'etc/engine'), this.directory);
    execFileSync('tar', ['-C', files, '-cf', this.files, '.']);
    // The first Podman after a boot creates the locks that all share, and a second one that starts meanwhile fails.
    execFileSync('flock', ['/dev/shm', ...this.#command, 'ps'], { env: this.#environment, stdio: 'pipe' });
    this.podman(
      'import',
      '--change',
      'WORKDIR /work',
      '--change',
      'CMD ["/bin/echo", "from the image"]',
      this.files,
      image,
    );
    await this.serve();
  }
}
