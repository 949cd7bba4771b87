// The built-in host: a pool of threads (worker-main.ts) that each run one request at a time. Terminating its thread is the
// only way to stop an instance. Threads start on demand, and all but one end when they are idle.

import { once } from 'node:events';
import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { messageOf } from '../../../../src/lib/errors.ts';
import { helperPath } from '../../../../src/platform/helper-programs.ts';
import { type Host, type HostOptions, type Lease, log } from './host.ts';
import { transpiled } from './transpiled.ts';
import type { Transpiled } from './transpiler-main.ts';

const workersMax = 4;
const idleMs = 30_000;
const pageBytes = 65_536;

export interface WorkerOptions extends HostOptions, Omit<Transpiled, 'modules'> {
  /** Compiled core modules by file name. Threads share their code. */
  readonly modules: ReadonlyMap<string, object>;
}

/** Node's types lack it. */
declare const WebAssembly: { compile(module: Uint8Array): Promise<object> };

const newWorker = (): Worker => new Worker(helperPath('wasmWorker'));

interface Thread {
  readonly worker: Worker;
  readonly port: number;
  idleTimer?: NodeJS.Timeout;
}

export class Pool implements Host {
  readonly name = 'the built-in host';
  readonly #options: WorkerOptions;
  /** The most recently used is last. */
  #idle: Thread[] = [];
  /** The server bounds their number. */
  readonly #waiting: { resolve(lease: Lease): void; reject(error: unknown): void }[] = [];
  #leasedCount = 0;
  #startingCount = 0;

  private constructor(options: WorkerOptions) {
    this.#options = options;
  }

  static async start(options: HostOptions, component: Buffer, cacheKey: string | undefined): Promise<Pool> {
    // Toolchains use extended constant expressions, which later versions enable by default.
    if (process.versions.node.startsWith('20.')) setFlagsFromString('--experimental-wasm-extended-const');
    const first = newWorker(); // It loads WASI in the meantime.
    const parts = await transpiled(component, { directory: options.cache, key: cacheKey });
    const modules = new Map<string, object>();
    for (const [name, bytes] of parts.modules) modules.set(name, await WebAssembly.compile(bytes));
    // Only now, because the transpiler is WebAssembly too.
    setFlagsFromString(`--wasm-max-mem-pages=${Math.floor(options.memoryBytesMax / pageBytes)}`);
    const pool = new Pool({ ...options, ...parts, modules });
    pool.#park(await pool.#spawn(first));
    return pool;
  }

  acquire(): Promise<Lease> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      this.#dispatch();
    });
  }

  /** A request takes the first free thread, because a busy one often finishes long before a new one has started. */
  #dispatch(): void {
    while (this.#waiting.length > 0) {
      const thread = this.#idle.pop();
      if (thread === undefined) break;
      this.#waiting.shift()?.resolve(this.#lease(thread));
    }
    const wanted = Math.min(this.#waiting.length, workersMax - this.#leasedCount);
    while (this.#startingCount < wanted) void this.#grow();
  }

  async #grow(): Promise<void> {
    this.#startingCount += 1;
    try {
      this.#park(await this.#spawn());
    } catch (error) {
      this.#waiting.shift()?.reject(error);
    }
    this.#startingCount -= 1;
    this.#dispatch();
  }

  #lease(thread: Thread): Lease {
    const { worker, port, idleTimer } = thread;
    clearTimeout(idleTimer);
    this.#leasedCount += 1;
    const listening = new AbortController();
    const finished = once(worker, 'message', { signal: listening.signal });
    finished.catch(() => undefined); // An unused lease is never awaited.
    const release: Lease['release'] = (outcome) => {
      listening.abort();
      if (outcome === 'done') this.#park(thread);
      else void worker.terminate();
      this.#leasedCount -= 1;
      this.#dispatch();
    };
    return { port, finished, release };
  }

  async #spawn(worker = newWorker()): Promise<Thread> {
    worker.postMessage(this.#options, []);
    const [port] = (await once(worker, 'message')) as [number];
    worker.on('error', (error) => log(`worker failed: ${messageOf(error)}`));
    worker.on('exit', () => this.#forget(worker));
    return { worker, port };
  }

  #park(thread: Thread): void {
    const hasExited = thread.worker.threadId === -1;
    if (hasExited) return;
    this.#idle.push(thread);
    thread.idleTimer = setTimeout(() => {
      if (this.#idle.length === 1) return;
      this.#forget(thread.worker);
      void thread.worker.terminate();
    }, idleMs);
  }

  #forget(worker: Worker): void {
    this.#idle = this.#idle.filter((thread) => thread.worker !== worker);
  }
}
