// The real API and queue controllers over a real state, without a log. Every answer is checked against the OpenAPI document.

import { setImmediate as turn } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import { QueueConsumers } from '../../src/features/queues/job-consumers.ts';
import { QueueTimers } from '../../src/features/queues/timers.ts';
import type { CommandBody, CommandResult, Origin } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import type { Run } from '../../src/model/objects.ts';
import type { Api } from '../../src/server/api/api.ts';
import { openApiDocument } from '../../src/server/api/spec/openapi.ts';
import type { Applied, ControlPlane } from '../../src/server/peer/control-plane.ts';
import { routeTable } from '../../src/server/route-table.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { buildTestApi } from '../api/rig.ts';
import { type Ask, Contract } from '../contract/contract.ts';
import { Lab } from '../state/lab.ts';

const contract = new Contract(openApiDocument(routeTable));

export class Rig {
  readonly lab = new Lab();
  readonly listeners = new Set<() => void>();
  /** The monotonic clock of the controllers. */
  nowMs = 0;
  /** Runs before each command is applied. */
  beforeCommit: (body: CommandBody) => Promise<unknown> = () => turn();
  url = '';
  readonly controlPlane = Object.assign(new FakeControlPlane(), {
    view: this.lab.state,
    propose: (body: CommandBody, origin?: Origin) => this.propose(body, origin),
    dryRun: async (body: CommandBody) => this.lab.state.dryRun(body, this.lab),
    onChanges: (listener: () => void) => {
      this.listeners.add(listener);
      return () => this.listeners.delete(listener);
    },
  }) as unknown as ControlPlane;
  readonly api: Api = buildTestApi({
    controlPlane: this.controlPlane,
  });
  readonly #options = {
    view: this.lab.state,
    propose: (_term: number, body: CommandBody) => this.propose(body),
    nowMs: () => this.nowMs,
    soon: queueMicrotask,
    onError: (error: unknown) => {
      throw error;
    },
  };
  readonly timers = new QueueTimers(this.#options);
  readonly consumers = new QueueConsumers(this.#options);

  static async start(): Promise<Rig> {
    const rig = new Rig();
    rig.timers.start(rig.lab.term);
    rig.consumers.start(rig.lab.term);
    rig.url = await rig.api.app.listen({ host: '127.0.0.1', port: 0 });
    const cluster = { ...rig.controlPlane.cluster(), peers: [] }; // clients learn no other address
    rig.controlPlane.cluster = () => cluster;
    onTestFinished(async () => {
      await rig.api.app.close();
      expect(contract.failures.splice(0)).toEqual([]);
    });
    return rig;
  }

  get index(): number {
    return this.lab.state.appliedIndex;
  }

  get runs(): readonly Run[] {
    return [...this.lab.state.table('run').values()];
  }

  async propose(body: CommandBody, origin?: Origin): Promise<Applied> {
    await this.beforeCommit(body);
    const result = this.lab.entry(body, origin).result!;
    for (const listener of this.listeners) listener();
    this.consumers.onChanges();
    return result.kind === 'repeated' ? result : { index: this.index, result };
  }

  /** Expects `outcome` of an operation whose `{name}` is `mail`, and returns the body. */
  async ask<T>(operation: string, outcome: string, ask: Ask = {}): Promise<T> {
    const { text } = await contract.expect(this.url, operation, outcome, {
      ...ask,
      path: { name: 'mail', ...ask.path },
    });
    return (text === '' ? undefined : JSON.parse(text)) as T;
  }

  /** Lets time pass, and the controllers finish. */
  async pass(ms = 0): Promise<void> {
    this.timers.tick();
    this.nowMs += ms;
    this.timers.tick();
    this.consumers.onChanges();
    for (let before = -1; before !== this.index;) {
      before = this.index;
      await turn().then(turn);
    }
  }

  applyJobs(...jobs: readonly object[]): CommandResult {
    const spec = {
      jobs: jobs.map((job) => Object.assign({ name: 'send', path: '/srv', entry: 'a.js' }, job)),
    };
    const text = JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'test' }, spec });
    return this.lab.run({ kind: 'manifest.apply', manifests: parseManifests(text, 'json'), prune: false });
  }
}
