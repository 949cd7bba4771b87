// V8's sampling profilers in a running peer, through its inspector, and their samples added up by component.
// A sample counts for the innermost frame that belongs to a component: time in JSON or msgpack counts for their caller.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { HeapProfiler, Profiler as CpuProfiler, Runtime } from 'node:inspector';
import { WebSocket } from 'ws';
import { present } from '../../src/lib/assert.ts';
import type { Program } from '../../test/e2e/program.ts';

/** With it, a peer prints the address of its inspector. */
export const inspectable = { NODE_OPTIONS: '--inspect=127.0.0.1:0' } as const;

/** By the module of a frame, or its name where it has none. The first match counts. */
const components = {
  'garbage collection': /^\(garbage collector\)/,
  'event loop': /^\(program\)/,
  sockets: /^node:(net|_tls_wrap|internal\/stream_base_commons)/,
  http: /^node:_http|\/node_modules\/(fastify|find-my-way)\//,
  api: /\/src\/server\/(api|telemetry)\//,
  commands: /\/src\/server\/storage\/codec/,
  log: /\/src\/server\/storage\/(?!state-)/,
  flushes: /\/src\/server\/storage\/state-|\/node_modules\/(classic|abstract)-level\//,
  hashes: /\/src\/server\/state\/state-hash/,
  apply: /\/src\/server\/state\//,
  transport: /\/src\/server\/transport\//,
  raft: /\/raft\//,
  peer: /\/src\/server\/peer\//,
  controllers: /\/src\/(?!lib|model|protocol)/,
} as const;

export const componentNames = [...Object.keys(components), 'other'];

/** By the URL of a bundle: the module of each of its lines, which a comment names. */
const bundles = new Map<string, readonly string[]>();

function placeOf({ url, functionName, lineNumber }: Runtime.CallFrame): string {
  if (!url.includes('/dist/bundle/')) return url === '' ? functionName : url;
  if (!bundles.has(url)) {
    let module = '';
    const lines = readFileSync(new URL(url), 'utf8').split('\n');
    bundles.set(
      url,
      lines.map((line) => (module = /^\/\/ (\S+\.m?js)$/.exec(line)?.[1] ?? module)),
    );
  }
  return bundles.get(url)?.[lineNumber] ?? url;
}

function componentOf(frame: Runtime.CallFrame, ofCaller: string): string {
  const place = placeOf(frame);
  return Object.entries(components).find(([, pattern]) => pattern.test(place))?.[0] ?? ofCaller;
}

export type ByComponent = Map<string, number>;

const add = (sums: ByComponent, component: string, value: number): void =>
  void sums.set(component, (sums.get(component) ?? 0) + value);

export class Profiler {
  readonly #socket: WebSocket;
  #lastId = 0;

  private constructor(socket: WebSocket) {
    this.#socket = socket;
  }

  static async attach(program: Program): Promise<Profiler> {
    const url = /ws:\/\/127\.0\.0\.1\S+/.exec(program.log())?.[0];
    const socket = new WebSocket(present(url, 'the peer was started with an inspector'));
    await once(socket, 'open');
    return new Profiler(socket);
  }

  async startCpu(): Promise<void> {
    await this.#call('Profiler.enable');
    await this.#call('Profiler.setSamplingInterval', { interval: 500 });
    await this.#call('Profiler.start');
  }

  /** Samples of the event loop's thread while it was not idle. `file`: keeps the profile, for the developer tools of a browser. */
  async stopCpu(file: string | undefined): Promise<ByComponent> {
    const { profile } = await this.#call<CpuProfiler.StopReturnType>('Profiler.stop');
    if (file !== undefined) writeFileSync(file, JSON.stringify(profile));
    const nodes = new Map(profile.nodes.map((node) => [node.id, node]));
    const samples: ByComponent = new Map();
    const visit = (node: CpuProfiler.ProfileNode | undefined, ofCaller: string): void => {
      if (node === undefined || node.callFrame.functionName === '(idle)') return;
      const component = componentOf(node.callFrame, ofCaller);
      add(samples, component, node.hitCount ?? 0);
      for (const id of node.children ?? []) visit(nodes.get(id), component);
    };
    visit(profile.nodes[0], 'other');
    return samples;
  }

  async startAllocations(): Promise<void> {
    await this.#call('HeapProfiler.startSampling', {
      includeObjectsCollectedByMajorGC: true,
      includeObjectsCollectedByMinorGC: true,
    });
  }

  /** Bytes allocated on V8's heap. */
  async stopAllocations(file: string | undefined): Promise<ByComponent> {
    const { profile } = await this.#call<HeapProfiler.StopSamplingReturnType>('HeapProfiler.stopSampling');
    if (file !== undefined) writeFileSync(file, JSON.stringify(profile));
    const bytes: ByComponent = new Map();
    const visit = (node: HeapProfiler.SamplingHeapProfileNode, ofCaller: string): void => {
      const component = componentOf(node.callFrame, ofCaller);
      add(bytes, component, node.selfSize);
      for (const child of node.children) visit(child, component);
    };
    visit(profile.head, 'other');
    return bytes;
  }

  close(): void {
    this.#socket.terminate();
  }

  /** One call at a time. */
  async #call<Result>(method: string, params: object = {}): Promise<Result> {
    const id = (this.#lastId += 1);
    this.#socket.send(JSON.stringify({ id, method, params }));
    for (;;) {
      const [data] = (await once(this.#socket, 'message')) as [Buffer];
      const answer = JSON.parse(data.toString()) as { id?: number; result: Result; error?: object };
      if (answer.error !== undefined) throw new Error(`${method}: ${JSON.stringify(answer.error)}`);
      if (answer.id === id) return answer.result;
    }
  }
}
