// Builds components with jco, which `.ci/install` puts below ORION_TEST_PROGRAMS, and serves them with the agent's command.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import { wasmEntries } from '../../agent/runtimes/wasm/entries.ts';
import type { Workload } from '../../src/model/objects.ts';
import { script } from '../agent/rig.ts';
import { freePorts } from '../e2e/ports.ts';
import { projectRoot } from '../e2e/program.ts';

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
const modules = join(programs, 'jco/node_modules');
export const hasJco = existsSync(modules);

export const jco = (cwd: string, line: string): Promise<unknown> =>
  promisify(execFile)(join(modules, '.bin/jco'), line.split(' '), { cwd });

/** Writes probe.wasm. QuickJS builds much faster than jco's default engine. */
export async function buildProbe(directory: string): Promise<void> {
  const wasi = join(modules, '@bytecodealliance/jco/lib/wit/builtin/0.2.12');
  cpSync(wasi, join(directory, 'wit/deps'), { recursive: true });
  cpSync(join(projectRoot, 'test/wasm/probe.wit'), join(directory, 'wit/probe.wit'));
  cpSync(join(projectRoot, 'test/wasm/probe.js'), join(directory, 'probe.js'));
  await jco(
    directory,
    'componentize probe.js -w wit -o probe.wasm --backend qjs --backend-qjs-disable-async',
  );
}

export class Replica {
  log = '';
  readonly url: string;
  readonly exited: Promise<unknown>;
  readonly #child: ChildProcess;

  private constructor(workload: Workload, port: number, env: object, home?: string) {
    const entries = wasmEntries(home);
    const [program = '', ...args] = entries.command(workload, []);
    const child = spawn(program, args, {
      env: { ...entries.variables?.(workload), ...env, PORT: String(port) },
      detached: true,
    });
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (this.log += data));
    this.#child = child;
    this.url = `http://127.0.0.1:${port}`;
    this.exited = once(child, 'close').then(([code]) => code);
  }

  /** Resolves once it serves or has failed. It ends with the test. */
  static async start(fields: Partial<Workload>, env: object = {}, home?: string): Promise<Replica> {
    const [port = 0] = await freePorts(1);
    const workload = script('', { runtime: 'wasm', ports: [{ name: 'http' }], ...fields });
    const replica = new Replica(workload, port, env, home);
    onTestFinished(() => replica.signal('SIGKILL'));
    await replica.untilLogged(/^(serving|cannot serve) /m);
    return replica;
  }

  get pid(): number {
    return Number(this.#child.pid);
  }

  /** Signals all its processes, as the agent does. */
  signal(signal: NodeJS.Signals): void {
    if ((this.#child.exitCode ?? this.#child.signalCode) === null) process.kill(-this.pid, signal);
  }

  async untilLogged(text: RegExp | string): Promise<void> {
    await expect.poll(() => this.log, { timeout: 60_000 }).toMatch(text);
  }

  /** The body of a successful response, otherwise the status. */
  async ask(path: string, init?: RequestInit): Promise<string | number> {
    const response = await fetch(`${this.url}/${path}`, init);
    const body = await response.text();
    return response.ok ? body : response.status;
  }
}
