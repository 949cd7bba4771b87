// The real state and controllers with jobs. The test sets the leader's wall clock, apart from the time of entries, and plays the agents.

import { expect } from 'vitest';
import { volumePlanner } from '../../src/features/volumes/control/planner.ts';
import { assert, present } from '../../src/lib/assert.ts';
import type { AssignmentReport, CommandBody, CommandResult } from '../../src/model/command.ts';
import { type Assignment, type Job, objectSchemas, type Run } from '../../src/model/objects.ts';
import { Control } from '../../src/server/control/control.ts';
import { eventsOf } from '../../src/server/control/event-rules.ts';
import { type JobWhy, whyJob } from '../../src/views/explain/why-job.ts';
import { applyingJobs, type Jobs } from '../protocol/job-manifests.ts';
import { Lab, ownCapabilities } from '../state/lab.ts';
import { drained } from './world.ts';

export class JobWorld {
  readonly lab = new Lab();
  readonly state = this.lab.state;
  /** Reasons of the events of jobs. */
  readonly events: string[] = [];
  wallMs = Date.parse('2030-01-01T00:00:30Z');
  #nowMs = 0;
  readonly #errors: unknown[] = [];
  readonly #control = new Control({
    volumes: () => volumePlanner,
    view: this.state,
    propose: (_, body) => Promise.resolve().then(() => ({ result: this.#apply(body) })),
    nowMs: () => this.#nowMs,
    wallMs: () => this.wallMs,
    soon: queueMicrotask,
    onError: (error) => this.#errors.push(error),
  });

  static async with(jobs: Jobs, nodes = ['n1', 'n2']): Promise<JobWorld> {
    const world = new JobWorld();
    world.#control.start(world.lab.term);
    for (const node of nodes) await world.connect(node);
    expect((await world.submit(applyingJobs(jobs))).kind).toBe('applied');
    return world;
  }

  #apply(body: CommandBody): CommandResult {
    this.lab.time = Math.max(this.lab.time, this.wallMs) - 1_000; // The lab adds a second.
    const { result, changes } = this.lab.entry(body);
    assert(result !== undefined && result.kind !== 'repeated', 'a command without an operation is run');
    for (const { after } of changes) if (after !== undefined) objectSchemas[after.kind].parse(after);
    for (const { regarding, reason } of changes.flatMap(eventsOf))
      if (regarding.kind === 'Job') this.events.push(reason);
    this.#control.onChanges(changes);
    return result;
  }

  /** Resolves when the controllers have done what follows. */
  async submit(body: CommandBody): Promise<CommandResult> {
    const result = this.#apply(body);
    await this.pass(0);
    return result;
  }

  async pass(seconds: number): Promise<void> {
    for (let second = 0; second <= seconds; second += 1) {
      this.#nowMs += second === 0 ? 0 : 1_000;
      this.wallMs += second === 0 ? 0 : 1_000;
      for (const node of this.#control.liveNodes) this.#control.heartbeat(node);
      this.#control.tick();
      await drained();
    }
    expect(this.#errors).toEqual([]);
  }

  /** The leader's wall clock jumps; forwards, that is the same as an outage. */
  async jump(seconds: number): Promise<void> {
    this.wallMs += seconds * 1_000;
    await this.pass(0);
  }

  async connect(node: string, { running = [] as string[] } = {}): Promise<void> {
    const facts = {
      address: '127.0.0.1',
      labels: {},
      capacity: { cpu: 4, memory: 1_000 },
      runtimes: ['command', 'container'],
      capabilities: ownCapabilities,
    } as const;
    this.#apply({ kind: 'node.register', fence: this.lab.fence, node, ...facts, running });
    this.#control.sessionOpened(node);
    await this.pass(0);
  }

  async lose(node: string): Promise<void> {
    this.#control.sessionClosed(node);
    while (this.lab.node(node).status.state !== 'down') await this.pass(1);
  }

  start(job: string): Promise<CommandResult> {
    return this.submit({ kind: 'job.run', name: job });
  }

  /** An agent reports on the oldest assignment of a run. */
  async report(
    run: string,
    report: Pick<AssignmentReport, 'state'> & Partial<AssignmentReport>,
  ): Promise<void> {
    const { metadata, spec, status } = present(this.attempts(run)[0], `${run} has an assignment`);
    const common = {
      assignmentId: metadata.name,
      sequence: status.sequence + 1,
      ports: {},
      restarts: 0,
      startedAt: metadata.createdAt,
    };
    await this.submit({
      kind: 'assignment.report',
      fence: this.lab.fence,
      node: spec.node,
      reports: [{ ...common, ...report }],
    });
  }

  exit(run: string, exitCode: number): Promise<void> {
    const end =
      exitCode === 0
        ? ({ state: 'exited', reason: 'COMPLETED' } as const)
        : ({ state: 'failed', reason: 'CRASHED' } as const);
    const message = `exited with code ${exitCode}; it wrote last:\nresult ${exitCode}`;
    return this.report(run, { ...end, exitCode, message, finishedAt: new Date(this.wallMs).toISOString() });
  }

  attempts(run: string): readonly Assignment[] {
    return [...this.state.assignments.values()]
      .filter(({ spec }) => spec.workload.run?.name === run)
      .sort((a, b) => (a.spec.fence ?? 0) - (b.spec.fence ?? 0));
  }

  job(name: string): Job {
    return present(this.state.table('job').get(name), `there is a job ${name}`);
  }

  status(run: string): Run['status'] {
    return present(this.state.table('run').get(run), `there is a run ${run}`).status;
  }

  why(name: string): JobWhy {
    const { state, wallMs } = this;
    const objects = {
      services: [...state.services.values()],
      nodes: [...state.nodes.values()],
      assignments: [...state.assignments.values()],
      jobs: [...state.table('job').values()],
    };
    return whyJob(this.job(name), { ...objects, runs: state.runsOf(name), wallMs });
  }
}
