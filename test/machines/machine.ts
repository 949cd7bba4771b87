// A machine with a real systemd (machines.sh), and programs of the host in the machines' network.

import { type ChildProcess, type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { projectRoot } from '../e2e/program.ts';

const script = join(projectRoot, 'test/machines/machines.sh');

export const directory = process.env['MACHINES_DIR'] ?? '/var/tmp/orion-machines';
/** Every machine sees it as /share. */
export const share = join(directory, 'share');
/** Of the host, in the machines' network. */
export const hostAddress = '10.77.0.1';

export interface Outcome {
  readonly isOk: boolean;
  readonly stdout: string;
  readonly stderr: string;
}

/** What a user types when the last line of the terminal matches. */
export type Answers = readonly (readonly [question: RegExp, answer: string])[];

/** `word` as one word of a shell. */
export const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

/** Only ends a command that hangs. */
const timeout = 15 * 60_000;

function attempt(command: string, args: readonly string[], cwd?: string): Promise<Outcome> {
  return new Promise((resolve) => {
    const child = execFile(
      command,
      args,
      { cwd, timeout, maxBuffer: 64 * 1024 ** 2 },
      (error, stdout, stderr) => resolve({ isOk: error === null, stdout, stderr }),
    );
    child.stdin?.end();
  });
}

/** Runs a program on the host, and returns its standard output. Throws with its output if it fails. */
export async function run(command: string, args: readonly string[], cwd?: string): Promise<string> {
  const { isOk, stdout, stderr } = await attempt(command, args, cwd);
  if (isOk) return stdout.trim();
  throw new Error(`${[command, ...args].join(' ')} failed:\n${(stdout + stderr).slice(-3_000)}`);
}

export const control = (...args: readonly string[]): Promise<string> => run(script, args);

/** Runs the program that follows it in the machines' network. */
export const inNetwork = [script, 'lan'] as const;

const servers: ChildProcess[] = [];

/** The program runs until `stopServers` at the latest. */
export function spawnInNetwork(...argv: readonly string[]): ChildProcessWithoutNullStreams {
  const server = spawn(script, ['lan', ...argv]);
  servers.push(server);
  return server;
}

export function stopServers(): void {
  for (const server of servers.splice(0)) server.kill();
}

/** Whether `runContained` has started this program. */
export const isContained = process.env['MACHINES_CONTAINED'] !== undefined;

/** Runs this program again, so that it leaves nothing behind however it ends. Returns its exit status. */
export async function runContained(): Promise<number> {
  const child = spawn('setpriv', ['--pdeathsig', 'TERM', script, 'contain', ...process.argv], {
    env: { ...process.env, MACHINES_CONTAINED: '1' },
    stdio: 'inherit',
  });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill());
  await once(child, 'exit');
  return child.exitCode ?? 1;
}

export class Machine {
  readonly name: string;
  readonly address: string;
  readonly #number: string;

  constructor(number: number) {
    this.#number = String(number);
    this.name = `pi-${number}`;
    this.address = `10.77.0.${10 + number}`;
  }

  power(verb: 'kernel' | 'up' | 'off' | 'pull' | 'wipe'): Promise<string> {
    return control(verb, this.#number);
  }

  /** Runs a shell script as root. */
  root(lines: string): Promise<string> {
    return control('root', this.#number, 'sh', '-ec', lines);
  }

  /** Runs a line as the user `tester`, who may use sudo. */
  type(line: string): Promise<string> {
    return control('user', this.#number, line);
  }

  /** Like `type`, for a line that may fail. */
  attempt(line: string): Promise<Outcome> {
    return attempt(script, ['user', this.#number, line]);
  }

  /** Like `type`, in a terminal. Returns what that shows. */
  async converse(line: string, answers: Answers): Promise<string> {
    const inTerminal = `script -qefc ${quoted(`stty cols 160 rows 50; ${line}`)} /dev/null`;
    const child = spawn(script, ['user', this.#number, inTerminal], { timeout });
    let screen = '';
    let answeredLength = 0;
    const show = (text: string): void => {
      screen += text;
      const prompt = stripVTControlCharacters(screen.slice(answeredLength)).split('\n').at(-1) ?? '';
      const answer = answers.find(([question]) => question.test(prompt));
      if (answer === undefined) return;
      answeredLength = screen.length;
      child.stdin.write(`${answer[1]}\r`);
    };
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', show);
    await once(child, 'close');
    const shown = stripVTControlCharacters(screen).replaceAll(/\r+\n/g, '\n').trim();
    if (child.exitCode !== 0) throw new Error(`${line} failed on ${this.name}:\n${shown.slice(-3_000)}`);
    return shown;
  }
}
