// Finds the installed versions of Node, Bun and Deno, and selects one for a workload.
//
// I1. Without a version, `node` is the one that runs the agent, and `bun` and `deno` are the first on the PATH.
// I2. The search covers the PATH, including names such as node22, and the directories of version managers. The next search finds
//     later installations.
// I3. A program is asked for its version only when its file is new. In a version manager's directory, the path gives the version.
// I4. Shims of version managers pick a version by directory, so they serve only workloads that request none.
//
// The search is repeated every 30 s, and also follows variables such as NVM_DIR.

import * as fs from 'node:fs';
import { homedir } from 'node:os';
import { basename, delimiter, dirname, join } from 'node:path';
import type { Workload } from '../../src/model/objects.ts';
import type { RuntimeVersion } from '../../src/model/scheduling/machine-facts.ts';
import { compareVersions, isVersion } from '../../src/model/services/runtime-versions.ts';
import { quickTool, tryRun } from '../../src/platform/process/run.ts';
import { commandAs, type SystemUser } from '../users/users.ts';

const names = ['node', 'bun', 'deno'] as const;
export type InterpreterName = (typeof names)[number];

export interface Interpreter extends RuntimeVersion {
  readonly name: InterpreterName;
  readonly program: string;
}

interface Found extends Interpreter {
  /** A shim serves only workloads that request no version (I4). */
  readonly isShim: boolean;
}

/** Timeout for a program to print its version. */
const probeMs = 5_000;

type Environment = Readonly<Record<string, string | undefined>>;

export interface InterpretersOptions {
  /** Holds links to programs whose files have other names. */
  readonly linksDirectory: string;
  readonly environment?: Environment;
  readonly home?: string;
  /** Runs the programs that are found; undefined: the agent's user. */
  readonly user?: SystemUser | undefined;
}

export class Interpreters {
  readonly #linksDirectory: string;
  readonly #environment: Environment;
  readonly #home: string;
  readonly #user: SystemUser | undefined;
  readonly #own: Found = {
    name: 'node',
    version: process.versions.node,
    program: process.execPath,
    isShim: false,
  };
  #found: readonly Found[] = [this.#own];
  /** Caches the versions by name and file (I3). */
  #versions = new Map<string, string>();
  #search: Promise<void> | undefined;

  constructor({
    linksDirectory,
    environment = process.env,
    user,
    home = user?.home ?? homedir(),
  }: InterpretersOptions) {
    this.#linksDirectory = linksDirectory;
    this.#environment = environment;
    this.#home = home;
    this.#user = user;
  }

  /** Each runtime's default first, then the newest first. */
  get versions(): readonly RuntimeVersion[] {
    return names.flatMap((name) => {
      const all = this.#found.filter((one) => one.name === name);
      const [first, ...others] = all;
      if (first === undefined) return [];
      const rest = others.filter(({ isShim }) => !isShim).map(({ version }) => version);
      return [...new Set([first.version, ...rest.sort((a, b) => compareVersions(b, a))])].map((version) => ({
        name,
        version,
      }));
    });
  }

  /** The newest that matches `wanted`, such as 22 or 22.11. */
  choose(name: InterpreterName, wanted?: string): Interpreter | undefined {
    const all = this.#found.filter((one) => one.name === name);
    if (wanted === undefined) return all[0]; // I1
    return all
      .filter(({ version, isShim }) => !isShim && isVersion(version, wanted))
      .reduce<Found | undefined>(
        (best, one) => (best && compareVersions(best.version, one.version) >= 0 ? best : one),
        undefined,
      );
  }

  /** A directory for the PATH, in which `workload` finds its runtime version by name. Undefined if it requests none. */
  directoryFor({ runtime, runtimeVersion }: Workload): string | undefined {
    const name = names.find((one) => one === runtime);
    if (name === undefined || runtimeVersion === undefined) return undefined;
    const chosen = this.choose(name, runtimeVersion);
    if (chosen === undefined) return undefined;
    const { program, version } = chosen;
    if (basename(program) === name) return dirname(program);
    const directory = join(this.#linksDirectory, `${name}-${version}`);
    const link = join(directory, name);
    try {
      if (fs.readlinkSync(link) === program) return directory;
      fs.unlinkSync(link);
    } catch {
      fs.mkdirSync(directory, { recursive: true });
      fs.chmodSync(directory, 0o755); // Whatever the umask.
    }
    fs.symlinkSync(program, link);
    return directory;
  }

  /** The interpreter that runs the entry of `workload`. */
  programFor({ runtime, runtimeVersion }: Workload): string | undefined {
    const name = names.find((one) => one === runtime);
    return name && this.choose(name, runtimeVersion)?.program;
  }

  /** Looks for installations again (I2). */
  async search(): Promise<void> {
    this.#search ??= this.#searchEverywhere().finally(() => (this.#search = undefined));
    return this.#search;
  }

  async #searchEverywhere(): Promise<void> {
    const versions = new Map<string, string>();
    const found: Found[] = [this.#own];
    const files = new Set([
      `node ${await fs.promises.realpath(process.execPath).catch(() => process.execPath)}`,
    ]);
    for (const { name, program } of [...(await this.#onPath()), ...(await this.#managed())]) {
      const file = await fs.promises.realpath(program).catch(() => undefined);
      if (file === undefined || files.has(`${name} ${file}`)) continue;
      files.add(`${name} ${file}`);
      const version = await this.#versionOf(name, program, { file, versions });
      if (version !== undefined) found.push({ name, version, program, isShim: isShim(program, file) });
    }
    this.#versions = versions;
    this.#found = found;
  }

  /** Runs the program only if neither its path nor an earlier search gives the version (I3). */
  async #versionOf(
    name: InterpreterName,
    program: string,
    { file, versions }: { readonly file: string; readonly versions: Map<string, string> },
  ): Promise<string | undefined> {
    const stat = await fs.promises.stat(file).catch(() => undefined);
    if (stat?.isFile() !== true) return undefined;
    const key = [name, file, stat.mtimeMs, stat.size].join(' ');
    const told = /\/v?(\d+\.\d+\.\d+)\/(installation\/)?(bin\/)?\w+$/.exec(program)?.[1];
    // Another user may be unable to run what the agent finds, so only a run proves the version.
    const known = (this.#user === undefined ? told : undefined) ?? this.#versions.get(key);
    const version = known ?? (await queryVersion(program, this.#user));
    if (version !== undefined) versions.set(key, version);
    return version;
  }

  async #onPath(): Promise<readonly Pick<Interpreter, 'name' | 'program'>[]> {
    const usual = ['/usr/local/bin', '/usr/bin', '/opt/homebrew/bin', '/snap/bin'];
    const listed = (this.#environment['PATH'] ?? '').split(delimiter).filter((directory) => directory !== '');
    const directories = [...new Set([...listed, dirname(process.execPath), ...usual])];
    const found = await Promise.all(
      directories.map(async (directory) =>
        (await namesIn(directory)).flatMap((file) => {
          const name = nameOf(file);
          return name === undefined ? [] : [{ name, program: join(directory, file) }];
        }),
      ),
    );
    return found.flat();
  }

  async #managed(): Promise<readonly Pick<Interpreter, 'name' | 'program'>[]> {
    const home = this.#home;
    const {
      NVM_DIR,
      FNM_DIR,
      VOLTA_HOME,
      ASDF_DATA_DIR,
      MISE_DATA_DIR,
      N_PREFIX,
      BUN_INSTALL,
      DENO_INSTALL,
    } = this.#environment;
    const data = this.#environment['XDG_DATA_HOME'] ?? join(home, '.local/share');
    const asdf = join(ASDF_DATA_DIR ?? join(home, '.asdf'), 'installs');
    const mise = join(MISE_DATA_DIR ?? join(data, 'mise'), 'installs');
    const fnm = [FNM_DIR ?? join(data, 'fnm'), join(home, '.fnm')];
    const n = [N_PREFIX ?? '/usr/local', join(home, 'n')];
    const patterns: Readonly<Record<InterpreterName, readonly string[]>> = {
      node: [
        join(NVM_DIR ?? join(home, '.nvm'), 'versions/node/*/bin/node'),
        ...fnm.map((directory) => join(directory, 'node-versions/*/installation/bin/node')),
        join(VOLTA_HOME ?? join(home, '.volta'), 'tools/image/node/*/bin/node'),
        join(asdf, 'nodejs/*/bin/node'),
        join(mise, 'node/*/bin/node'),
        ...n.map((directory) => join(directory, 'n/versions/node/*/bin/node')),
      ],
      bun: [
        join(BUN_INSTALL ?? join(home, '.bun'), 'bin/bun'),
        join(asdf, 'bun/*/bin/bun'),
        join(mise, 'bun/*/bin/bun'),
      ],
      deno: [
        join(DENO_INSTALL ?? join(home, '.deno'), 'bin/deno'),
        join(asdf, 'deno/*/bin/deno'),
        join(mise, 'deno/*/bin/deno'),
      ],
    };
    const found = await Promise.all(
      names.flatMap((name) =>
        patterns[name].map(async (pattern) => (await expand(pattern)).map((program) => ({ name, program }))),
      ),
    );
    return found.flat();
  }
}

/** `node`, `nodejs`, `node22`, `node-22.11`, `bun`, `deno`. */
function nameOf(file: string): InterpreterName | undefined {
  const [, name] = /^(node|bun|deno)(?:js)?(?:[-@]?\d+(?:\.\d+)*)?$/.exec(file) ?? [];
  return names.find((one) => one === name);
}

const isShim = (program: string, file: string): boolean =>
  basename(dirname(program)) === 'shims' || basename(file) === 'volta-shim';

/** Paths that match `pattern`, with at most one `*`, for a whole name. */
async function expand(pattern: string): Promise<readonly string[]> {
  const [directory = '', rest] = pattern.split('/*/');
  return rest === undefined
    ? [pattern]
    : (await namesIn(directory)).map((name) => join(directory, name, rest));
}

const namesIn = async (directory: string): Promise<readonly string[]> =>
  fs.promises.readdir(directory).catch(() => []);

/** The version becomes part of a directory's name, so it has no slash. */
async function queryVersion(program: string, user: SystemUser | undefined): Promise<string | undefined> {
  const env = user === undefined ? process.env : { PATH: process.env['PATH'], HOME: user.home };
  const options = { ...quickTool, cwd: '/', env, timeoutMs: probeMs, graceMs: 0 };
  const { stdout, error } = await tryRun(commandAs(user, [program, '--version']), options);
  return error === undefined ? /\d+\.\d+\.\d+[\w.+-]*/.exec(stdout)?.[0].slice(0, 64) : undefined;
}
