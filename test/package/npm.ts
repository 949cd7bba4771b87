// npm and the programs that it installs, run as a user would run them.

import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';

/** A command that takes longer than this hangs, in milliseconds. */
const commandMsMax = 15 * 60_000;

/** `npm run` tells its scripts about the package that they belong to, which a user's own shell does not. */
const inherited = Object.entries(process.env).filter(
  ([name]) => !/^(npm_(package|lifecycle|command|config_local_prefix)|INIT_CWD|ORION_)/.test(name),
);

/** The environment of a user whose `node` is the one in `nodeFolder`. */
function environmentOf(nodeFolder: string): NodeJS.ProcessEnv {
  return {
    ...Object.fromEntries(inherited),
    PATH: `${nodeFolder}${delimiter}${process.env.PATH}`,
    // Agents of tests never find the containers of this machine.
    CONTAINER_HOST: 'unix:///nowhere/engine.sock',
  };
}

/** A folder with a package of its own, and the `node` that its commands use. */
export class Project {
  readonly directory: string;
  readonly #nodeFolder: string;

  constructor(directory: string, nodeFolder: string, fields: object = {}) {
    this.directory = directory;
    this.#nodeFolder = nodeFolder;
    if (existsSync(join(directory, 'package.json'))) return;
    mkdirSync(directory, { recursive: true });
    writeFileSync(
      join(directory, 'package.json'),
      JSON.stringify({ name: 'user', private: true, type: 'module', ...fields }),
    );
  }

  start(command: string, ...args: string[]): ChildProcess {
    return spawn(command, args, {
      cwd: this.directory,
      env: environmentOf(this.#nodeFolder),
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true, // A process group of its own, as in a shell.
    });
  }

  /** What the command prints on standard output. Throws with everything it said when it fails. */
  async run(command: string, ...args: string[]): Promise<string> {
    const child = this.start(command, ...args);
    const timer = setTimeout(() => child.kill('SIGKILL'), commandMsMax);
    const ended = new Promise<string>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
    });
    const outputs = [child.stdout, child.stderr].map((stream) => (stream === null ? '' : text(stream)));
    const [how, stdout = '', stderr = ''] = await Promise.all([ended, ...outputs]);
    clearTimeout(timer);
    if (how !== 'exit code 0') {
      throw new Error(`${command} ${args.join(' ')}: ${how}\n${stdout}${stderr}`);
    }
    return stdout;
  }

  /** Refuses packages whose `engines` exclude this project's Node. */
  async install(...packages: string[]): Promise<void> {
    await this.run('npm', 'install', '--engine-strict', '--no-audit', '--no-fund', ...packages);
  }
}
