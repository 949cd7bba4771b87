// A cluster in one hand: the real state and the real controllers, with agents and a log that move only when told to.
// Commands wait in `proposals` until `commit`; agents act on what the state says when `agent` is called for them.

import { volumePlanner } from '../../src/features/volumes/control/planner.ts';
import { assert } from '../../src/lib/assert.ts';
import { OrionError } from '../../src/lib/errors.ts';
import type { CommandBody, CommandResult } from '../../src/model/command.ts';
import type { Assignment } from '../../src/model/objects.ts';
import type { ReplicaData } from '../../src/model/services/data-schema.ts';
import { isLive } from '../../src/model/services/replica.ts';
import { Control, type ControlOptions } from '../../src/server/control/control.ts';
import { PluginScores, type PluginScoresOptions } from '../../src/server/control/scheduler/plugin-scores.ts';
import { MemoryPeaks } from '../../src/server/dispatcher/memory-peaks.ts';
import type { RowChange } from '../../src/server/state/view.ts';
import { Lab, ownCapabilities } from '../state/lab.ts';

interface Proposal {
  readonly term: number;
  readonly body: CommandBody;
  readonly settle: (outcome: { result: CommandResult } | Error) => void;
}

export class World {
  readonly lab = new Lab();
  readonly memory = new MemoryPeaks(this.lab.state);
  readonly control: Control;
  readonly proposals: Proposal[] = [];
  readonly errors: unknown[] = [];
  /** Nodes whose session was ended because they are down; their agents register again in `settle`. */
  readonly #dropped = new Set<string>();
  /** Ids of the assignments whose process runs, by node. */
  readonly processes = new Map<string, Set<string>>();
  /** Whether a replica crashes instead of running. */
  crashes: (assignment: Assignment) => boolean = () => false;
  /** What the ready check of a replica that runs says; undefined: its agent does not check. */
  readiness: (assignment: Assignment) => boolean | undefined = () => undefined;
  /** What keeps a replica from starting on its node, as its agent reports it. */
  nodeFault: (assignment: Assignment) => { reason: string; message: string; exitCode?: number } | undefined =
    () => undefined;
  /** Whether the agent has finished the image or files of a held replica. */
  isPrepared: (assignment: Assignment) => boolean = () => true;
  /** The data that the agent reports of a replica that has started. */
  data: (assignment: Assignment) => ReplicaData | undefined = () => undefined;
  /** Somebody else who sees what changes. */
  onChanges: (changes: readonly RowChange[]) => void = () => {};
  /** Monotonic milliseconds. */
  now = 1_000;
  /** `settle` fails after so many ticks. */
  settleTicksMax: number = 5_000;
  askPlugin: PluginScoresOptions['ask'] = async () => ({});
  waitForHome: NonNullable<ControlOptions['waitForHome']> = () => undefined;
  readonly pluginEvents: string[] = [];

  constructor() {
    this.control = new Control({
      volumes: () => volumePlanner,
      memory: () => this.memory,
      waitForHome: (service) => this.waitForHome(service),
      view: this.lab.state,
      propose: (term, body) => this.propose(term, body),
      nowMs: () => this.now,
      wallMs: () => this.lab.time,
      soon: (callback) => void setImmediate(callback),
      onError: (error) => this.errors.push(error),
      scores: new PluginScores({
        view: this.lab.state,
        ask: (plugin, question) => this.askPlugin(plugin, question),
        onEvent: ({ message }) => this.pluginEvents.push(message),
        nowMs: () => this.now,
      }),
    });
  }

  protected propose(term: number, body: CommandBody): Promise<{ result: CommandResult }> {
    return new Promise((resolve, reject) => {
      const settle: Proposal['settle'] = (outcome) =>
        outcome instanceof Error ? reject(outcome) : resolve(outcome);
      this.proposals.push({ term, body, settle });
    });
  }

  /** A command of somebody else, applied at once. */
  run(body: CommandBody): CommandResult {
    const { result, changes } = this.lab.entry(body);
    this.control.onChanges(changes);
    this.onChanges(changes);
    for (const { after } of changes) {
      if (after?.kind === 'Node' && after.status.state === 'down') this.#drop(after.metadata.name);
    }
    assert(result !== undefined && result.kind !== 'repeated', "a controller's command is run");
    return result;
  }

  /** As the gateway does it: a node that is down comes back by registering. */
  #drop(node: string): void {
    if (!this.control.liveNodes.has(node)) return;
    this.control.sessionClosed(node);
    this.#dropped.add(node);
  }

  /** A node's agent opens a session, as the gateway does it. */
  connect(node: string, options: Parameters<Lab['register']>[1] & { readonly address?: string } = {}): void {
    this.#dropped.delete(node);
    const running = this.processesOf(node);
    const {
      address = '127.0.0.1',
      labels = {},
      cpu = 4,
      memory = 1_000,
      runtimes = ['node'],
      capabilities = ownCapabilities,
      facts,
    } = options;
    this.run({
      kind: 'node.register',
      fence: this.lab.fence,
      node,
      address,
      labels,
      capacity: { cpu, memory },
      runtimes,
      capabilities,
      ...(facts !== undefined && { facts }),
      running: [...running],
    });
    this.control.sessionOpened(node);
    for (const id of running) this.#report(id, 'running');
  }

  /** Another leader begins, and the agents of these nodes have found it. */
  newTerm(nodes: readonly string[]): void {
    this.lab.term += 1;
    this.lab.noop();
    this.control.start(this.lab.term);
    for (const node of nodes) this.control.sessionOpened(node);
  }

  /** The machine of a node loses its power, and is back after `offMs`. */
  async losePower(node: string, offMs: number): Promise<void> {
    this.processesOf(node).clear();
    this.control.sessionClosed(node);
    for (let ms = 0; ms < offMs; ms += 500) {
      await this.tick(500);
      while (this.proposals.some(({ body }) => body.kind === 'node.state')) await this.commit();
    }
    this.connect(node);
  }

  /** The agents report that each replica of `service` uses `memory` bytes. */
  measure(service: string, memory: number): void {
    for (const { metadata, spec } of this.running(service))
      this.memory.onReport(spec.node, [{ assignmentId: metadata.name, memory }], this.lab.time);
  }

  processesOf(node: string): Set<string> {
    const processes = this.processes.get(node) ?? new Set();
    this.processes.set(node, processes);
    return processes;
  }

  /** Applies the oldest command that waits; false when there is none. */
  async commit(): Promise<boolean> {
    const proposal = this.proposals.shift();
    if (proposal === undefined) return false;
    if (proposal.term === this.lab.term) proposal.settle({ result: this.run(proposal.body) });
    else proposal.settle(new OrionError('NO_LEADER', 'another term has begun'));
    await drained();
    return true;
  }

  /** The node's agent does what the state asks of it, and reports; false when there was nothing to do. */
  agent(node: string): boolean {
    const processes = this.processesOf(node);
    let acted = false;
    const rows = this.lab.state.assignmentsOfNode(node);
    for (const id of processes) {
      if (!rows.some((row) => row.metadata.name === id && row.status.state !== 'lost')) {
        processes.delete(id);
        acted = true;
      }
    }
    for (const row of rows) acted = this.#act(row, processes) || acted;
    return acted;
  }

  #act(row: Assignment, processes: Set<string>): boolean {
    const id = row.metadata.name;
    if (row.spec.desired === 'stopped') {
      processes.delete(id);
      this.run(this.lab.reporting(id, 'exited', { reason: 'STOPPED' }));
      return true;
    }
    if (row.spec.evicted === true) {
      if (row.status.state === 'exited') return false;
      const message = processes.delete(id) ? 'it was stopped' : undefined;
      this.run(this.lab.reporting(id, 'exited', { reason: 'STOPPED', ...(message && { message }) }));
      return true;
    }
    // As the agent does: what it is to run and does not is started, whatever was last reported of it.
    const isGone = row.status.state === 'running' && !processes.has(id);
    if (row.status.state === 'running' && !isGone && this.readiness(row) !== row.status.ready) {
      this.#report(id, 'running');
      return true;
    }
    if (row.status.state !== 'pending' && row.status.state !== 'starting' && !isGone) return false;
    const fault = this.nodeFault(row);
    if (fault !== undefined) {
      this.run(this.lab.reporting(id, 'failed', fault));
    } else if (row.spec.volumes?.some(({ isNew }) => isNew) === true) {
      const created = row.spec.volumes.map(({ name, uid, epoch }) => ({ name, uid, epoch }));
      this.run({ kind: 'volume.report', fence: this.lab.fence, node: row.spec.node, created, removed: [] });
    } else if (row.spec.held === true) {
      if (row.status.preparation === 'done' || !this.isPrepared(row)) return false;
      this.run(this.lab.reporting(id, 'starting', { preparation: 'done' }));
    } else if (this.crashes(row)) {
      this.#report(id, 'failed');
    } else {
      processes.add(id);
      this.#report(id, 'running');
    }
    return true;
  }

  #report(id: string, state: 'running' | 'exited' | 'failed'): void {
    const row = this.lab.state.assignments.get(id);
    if (row === undefined) return;
    const ready = state === 'running' ? this.readiness(row) : undefined;
    this.run(this.lab.reporting(id, state, { ready, data: this.data(row) }));
  }

  /** Time passes; every node with a session is heard. */
  async tick(ms = 100): Promise<void> {
    this.now += ms;
    this.lab.time += ms;
    for (const node of this.control.liveNodes) this.control.heartbeat(node);
    this.control.tick();
    await drained();
  }

  /** Lets everybody act until nobody has anything left to do, back-offs included; fails when that never comes. */
  async settle(): Promise<void> {
    await drained();
    for (let quietTicks = 0, ticks = 0; quietTicks < 60; quietTicks += 1, ticks += 1) {
      assert(ticks < this.settleTicksMax, 'the controllers do not come to rest');
      for (let commits = 0; await this.commit(); commits += 1) {
        assert(commits < 5_000, 'the controllers do not stop proposing');
        quietTicks = 0;
      }
      for (const node of this.#dropped) this.connect(node);
      for (const node of this.control.liveNodes) if (this.agent(node)) quietTicks = 0;
      await this.tick();
    }
  }

  /** `index@node` of each live replica of a service, sorted. */
  replicas(service: string): string[] {
    const rows = this.lab.state.assignmentsOfService(service).filter(isLive);
    return rows.map(({ spec }) => `${spec.index}@${spec.node}`).sort();
  }

  /** Processes of a service, wherever they run. */
  running(service: string): Assignment[] {
    const rows = this.lab.state.assignmentsOfService(service);
    return rows.filter(({ metadata, spec }) => this.processesOf(spec.node).has(metadata.name));
  }

  condition(service: string, type: string): string | undefined {
    const { conditions } = this.lab.service(service).status;
    const condition = conditions.find((candidate) => candidate.type === type);
    return condition && `${condition.status} ${condition.reason}: ${condition.message}`;
  }
}

/** When every microtask has run. */
export const drained = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
