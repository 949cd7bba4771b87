// The real state and controllers of operations on volumes. The tests play the agents' reports of volumes.

import { expect } from 'vitest';
import { OperationController } from '../../src/features/volumes/control/operation-controller.ts';
import { VolumeStates } from '../../src/features/volumes/control/states.ts';
import type { FetchImage } from '../../src/features/volumes/control/version-images.ts';
import { present } from '../../src/lib/assert.ts';
import type { CommandResult } from '../../src/model/command.ts';
import type { Volume } from '../../src/model/objects.ts';
import type { OperationRequest } from '../../src/model/volumes/operation-commands.ts';
import type { OriginalMarks } from '../../src/model/volumes/status-schema.ts';
import type { VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import { applyingApp, type Members } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { DataWorld, nodes } from './data-world.ts';
import { drained } from './world.ts';

const empty: VolumeState = {
  directories: [],
  missing: [],
  copies: [],
  kept: [],
  fences: [],
  progress: [],
  warnings: [],
  results: [],
};

export class OperationWorld extends DataWorld {
  readonly states = new VolumeStates({ monotonicMs: () => this.now, wallMs: () => this.lab.time });
  /** How the agents respond to the request for an image. */
  fetchImage: FetchImage = async () => ({});
  readonly operations = new OperationController({
    view: this.lab.state,
    states: this.states,
    propose: (term, body) => this.propose(term, body),
    fetchImage: (...call) => this.fetchImage(...call),
    nowMs: () => this.now,
    onError: (error) => this.errors.push(error),
  });

  /** The services are on n1. */
  static async with(services: Members = { db: mounting('data') }, options = {}): Promise<OperationWorld> {
    const world = new OperationWorld();
    const validate = world.onChanges;
    world.onChanges = (changes) => {
      validate(changes);
      world.operations.onChanges(changes);
    };
    world.operations.start(1);
    for (const node of nodes) world.states.onReport(node, empty);
    await world.deployApp(services, options);
    return world;
  }

  async deployApp(services: Members, options = {}): Promise<void> {
    expect(this.run(applyingApp(services, { together: false, ...options })).kind).toBe('applied');
    await this.settle();
  }

  override tick(ms?: number): Promise<void> {
    this.operations.tick();
    return super.tick(ms);
  }

  override async settle(): Promise<void> {
    await super.settle();
    expect(this.errors).toEqual([]);
  }

  /** Like `settle`, but no time passes and nothing ticks. */
  async react(agents: readonly string[] = nodes): Promise<void> {
    await drained();
    while ((await this.commit()) || agents.some((node) => this.agent(node))) await drained();
  }

  async pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      await this.tick(1_000);
      await this.react([]);
    }
  }

  volume(name = 'data'): Volume['status'] {
    return present(this.lab.state.table('volume').get(name), 'the volume exists').status;
  }

  begin(request: OperationRequest): CommandResult {
    return this.run({ kind: 'volume.begin', id: `op-${this.lab.log.length}`, ...request });
  }

  async move(to = 'n2'): Promise<void> {
    expect(this.begin({ operation: 'move', name: 'data', to })).toEqual({ kind: 'done' });
    await this.react();
  }

  /** The agents complete the current step of the operation. */
  report({
    error,
    copied = 7,
    marks,
  }: { error?: string; copied?: number; marks?: OriginalMarks } = {}): void {
    const reports = new Map<string, VolumeState>();
    const of = (node: string): VolumeState =>
      reports.set(node, reports.get(node) ?? structuredClone(empty)).get(node) ?? empty;
    for (const { metadata, status } of this.lab.state.table('volume').values()) {
      if (status.operation === undefined) continue;
      const { name, uid } = metadata;
      const { id, step, kind, to } = status.operation;
      const generation = { epoch: status.epoch, number: 7, time: metadata.createdAt };
      of(kind === 'move' ? (status.node ?? '') : to).results.push({
        uid,
        id,
        step,
        generation,
        error,
        marks,
      });
      of(to).copies.push({ name, uid, generation: { ...generation, number: copied } });
    }
    for (const [node, state] of reports) this.states.onReport(node, state);
  }

  async complete(): Promise<void> {
    this.report();
    await this.react();
  }

  /** `service@node` of each process. */
  where(): string[] {
    return [...this.lab.state.assignments.values()]
      .filter(({ metadata, spec }) => this.processesOf(spec.node).has(metadata.name))
      .map(({ spec }) => `${spec.service}@${spec.node}`)
      .sort();
  }

  drain(): string | undefined {
    const drain = this.lab.node('n1').status.conditions.find(({ type }) => type === 'Drained');
    return drain && `${drain.reason}: ${drain.message}`;
  }

  events(): string[] {
    return [...this.lab.state.events.values()].map(({ spec }) => spec.reason);
  }
}
