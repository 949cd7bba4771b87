// A world with GPUs and models: the real sleeper and demand trackers, with rows and reports that can be late.

import { expect, onTestFinished, vi } from 'vitest';
import { FleetDemand } from '../../src/features/autoscaling/demand.ts';
import { Sleeper } from '../../src/features/autoscaling/scale-to-zero.ts';
import { present } from '../../src/lib/assert.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { isLive } from '../../src/model/services/replica.ts';
import type { Demand } from '../../src/protocol/agent/traffic.ts';
import { DemandTracker } from '../../src/proxy/demand.ts';
import { NetworkTable } from '../../src/proxy/table.ts';
import { networkRow } from '../../src/server/dispatcher/network.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

const stepMs = 500;

interface Proxy {
  readonly node: string;
  readonly table: NetworkTable;
  readonly tracker: DemandTracker;
  /** On their way to the leader. */
  readonly reports: Demand[];
}

interface Request {
  readonly model: string;
  readonly proxy: Proxy;
  readonly endHold: () => void;
  leftMs: number;
  waitedMs: number;
  replica?: string | undefined;
}

export const sharing = (gpuMemory: number): Partial<ServiceSpec> => ({
  resources: { cpu: 0, memory: 0, gpuMemory },
});

export class ModelWorld extends World {
  readonly demand = new FleetDemand(this.lab.state);
  readonly requests = new Set<Request>();
  /** Whether a message, a command or an agent waits for a later step. */
  isLate = (): boolean => false;
  readonly #proxies: Proxy[] = [];
  readonly #sleeper = new Sleeper({
    view: this.lab.state,
    demand: this.demand,
    queueLength: () => 0,
    propose: (term, body) => this.propose(term, body),
    nowMs: () => this.now,
    wallMs: () => this.lab.time,
    onError: (error) => this.errors.push(error),
  });

  /** `nodes`: the sizes of their GPUs. */
  constructor(nodes: Readonly<Record<string, readonly number[]>>) {
    super();
    vi.setSystemTime(this.lab.time);
    onTestFinished(() => void vi.useRealTimers());
    this.control.start(1);
    this.#sleeper.start(1);
    this.demand.onUsed((service) => this.#sleeper.onUsed(service));
    for (const [node, sizes] of Object.entries(nodes)) {
      const gpus = sizes.map((memory, at) => ({
        id: `g${at}`,
        vendor: 'nvidia' as const,
        model: 'RTX',
        memory,
      }));
      this.connect(node, { facts: { arch: 'x64', gpus, disks: [], runtimes: [] } });
      this.run({ kind: 'node.proxy', fence: this.lab.fence, node, proxy: { port: 7_000 } });
      const table = new NetworkTable();
      const reports: Demand[] = [];
      const tracker = new DemandTracker(table, (report) => reports.push(report));
      this.#proxies.push({ node, table, tracker, reports });
    }
  }

  /** Applies sleeping models with these sizes. */
  async deploy(sizes: Readonly<Record<string, number>>, more: Partial<ServiceSpec> = {}): Promise<void> {
    const usual = { replicas: 0, ports: [{ name: 'http' }], scale: { min: 0, max: 1, downSeconds: 3_600 } };
    for (const [name, size] of Object.entries(sizes))
      this.run(applying(name, { [name]: { ...usual, ...sharing(size), model: { names: [name] }, ...more } }));
    await this.pass(2);
  }

  /** A request that a replica needs `seconds` for. */
  ask(model: string, seconds = 0, through = 0): Request {
    const proxy = present(this.#proxies[through], 'the node exists');
    proxy.tracker.begin(model);
    const request = {
      model,
      proxy,
      endHold: proxy.tracker.hold(model),
      leftMs: seconds * 1_000,
      waitedMs: 0,
    };
    this.requests.add(request);
    return request;
  }

  end(request: Request): void {
    if (request.replica === undefined) request.endHold();
    request.proxy.tracker.end(request.model);
    this.requests.delete(request);
  }

  /** Each model in turn serves a request, without waiting for a busy one. */
  async use(...models: readonly string[]): Promise<void> {
    for (const model of models) {
      const request = this.ask(model);
      await this.pass(8);
      expect(request.replica, `the replica of ${model}`).toBeDefined();
    }
  }

  changeLeader(): void {
    this.newTerm(this.#proxies.map(({ node }) => node));
    this.#sleeper.start(this.lab.term);
    for (const { node, reports, tracker } of this.#proxies) {
      this.demand.forget(node);
      reports.splice(0, reports.length, tracker.current);
    }
  }

  get loaded(): readonly string[] {
    return [...this.lab.state.assignments.values()]
      .filter(isLive)
      .map(({ spec }) => spec.service)
      .sort();
  }

  /** Fails if a replica is stopped while it has a request. */
  async pass(seconds: number, eachStep?: () => void): Promise<void> {
    for (let ms = 0; ms < seconds * 1_000; ms += stepMs) {
      vi.setSystemTime(this.lab.time);
      eachStep?.();
      for (const proxy of this.#proxies) this.#exchange(proxy);
      for (const request of this.requests) this.#serve(request);
      this.#sleeper.tick();
      await this.tick(stepMs);
      while (this.proposals.length > 0 && !this.isLate()) await this.commit();
    }
    expect(this.errors).toEqual([]);
  }

  #exchange({ node, table, tracker, reports }: Proxy): void {
    const { state, term } = this.lab;
    const keys = [...state.services.values()].map(({ metadata }) => `service/${metadata.name}` as const);
    const rows = Object.fromEntries(keys.map((key) => [key, networkRow(key, state) ?? null]));
    if (!this.isLate())
      table.update(node, { version: { epoch: 1, term, version: this.now }, complete: true, rows });
    if (!this.isLate()) for (const report of reports.splice(0)) this.demand.onReport(node, report);
    if (!this.isLate()) this.agent(node);
    tracker.sweep();
  }

  #serve(request: Request): void {
    if (request.replica === undefined) {
      const row = request.proxy.table.get('service', request.model);
      request.replica = row?.onDemand === 'asleep' ? undefined : row?.replicas[0]?.id;
      request.waitedMs += stepMs;
      if (request.replica === undefined) return;
      request.endHold();
    }
    if (this.lab.state.assignments.get(request.replica)?.spec.desired !== 'running')
      expect.fail(`${request.model} was stopped with a request in flight`);
    request.leftMs -= stepMs;
    if (request.leftMs < 0) this.end(request);
  }
}
