// One run of an agent, as far as replicas are concerned: the agent's own state machine of a replica (agent/replicas/replica.ts) and its own
// reports, over the programs of a simulated box. It follows agent/replicas/supervisor.ts, whose rules (V) it cites.

import { agentLimits } from '../../../agent/limits.ts';
import { isAttempt } from '../../../agent/replicas/attempt.ts';
import { LaunchGate } from '../../../agent/replicas/launch-gate.ts';
import { needsContact } from '../../../agent/replicas/lease-stages.ts';
import {
  newReplica,
  processOf,
  type ReplicaEffect,
  type ReplicaInput,
  step,
} from '../../../agent/replicas/replica.ts';
import { type Status, statusOf, withIsolation } from '../../../agent/replicas/status.ts';
import { StopOrder } from '../../../agent/replicas/stop-order.ts';
import { defaultTiming } from '../../../agent/timing.ts';
import { backoffMs } from '../../../src/lib/backoff.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import type { Replica } from '../../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { drawFrom } from '../faults.ts';
import type { VirtualTime } from '../virtual-time.ts';
import type { AgentVolumes } from './agent.ts';
import type { Program, SimBox } from './box.ts';

const launchMs = { from: 5, to: 60 };
const firstPort = 10_000;

interface Unit {
  replica: Replica;
  status: Status;
  desired: Assigned['desired'];
  /** Nobody asks for it any more. */
  forgotten: boolean;
  isIsolated?: boolean;
  /** Rises with each change of phase: what was to come before is void. */
  turn: number;
}

export interface SupervisorOptions {
  readonly box: SimBox;
  readonly time: VirtualTime;
  readonly prng: Prng;
  readonly volumes: AgentVolumes | undefined;
  readonly nextSequence: () => number;
  readonly onStatus: (status: Status) => void;
  /** ISO 8601. */
  readonly wallTime: () => string;
}

export class SimSupervisor {
  readonly #options: SupervisorOptions;
  readonly #units = new Map<string, Unit>();
  /** Delays launches until a leader has sent a set, and earlier replicas have ended (V3, V4). */
  readonly #gate = new LaunchGate({ units: this.#units, launch: (unit) => this.#launch(unit) });
  readonly #order = new StopOrder(this.#units);
  readonly #startedMs: number;
  #isClosed = false;

  /** `records`: what the agent before knew of its replicas. `desired`: the last set that it accepted. */
  constructor(
    options: SupervisorOptions,
    records: readonly Replica[],
    desired: readonly Assigned[] | undefined,
  ) {
    this.#options = options;
    const { box, time } = options;
    this.#startedMs = time.now;
    box.watch = {
      onEnd: (program) => this.#onEnd(program),
      onHealth: ({ assigned }) => {
        const unit = this.#units.get(assigned.assignmentId);
        if (unit?.replica.phase.kind === 'running') this.#report(unit);
      },
    };
    const wanted = new Map(desired?.map((assigned) => [assigned.assignmentId, assigned]));
    for (const record of records) {
      const { assignmentId } = record.assigned;
      this.#restore(record, desired === undefined ? record.assigned : wanted.get(assignmentId));
      wanted.delete(assignmentId);
    }
    for (const assigned of wanted.values())
      if (!isAttempt(assigned)) this.#restore(newReplica(assigned), assigned);
    this.#lookAtLease();
    time.after(defaultTiming.launchHoldMs, () => this.#gate.open());
  }

  /** What the next agent finds. */
  get records(): readonly Replica[] {
    return [...this.#units.values()].map(({ replica }) => replica);
  }

  get statuses(): readonly Status[] {
    return [...this.#units.values()].map(({ status }) => status);
  }

  /** Nothing runs, or will. */
  get isIdle(): boolean {
    return this.records.every(({ phase }) => phase.kind === 'ended');
  }

  apply(set: readonly Assigned[]): void {
    if (this.#isClosed) return;
    const { lastRenewals, heardMs } = this.#options.box;
    const ids = new Set(set.map(({ assignmentId }) => assignmentId));
    for (const [assignmentId, unit] of this.#units) {
      if (ids.has(assignmentId)) continue;
      if (!unit.forgotten) lastRenewals.set(assignmentId, heardMs);
      unit.forgotten = true;
      unit.desired = 'stopped';
      this.#want(unit); // V4
    }
    for (const { assignmentId, desired } of set) {
      const unit = this.#units.get(assignmentId);
      if (unit !== undefined) unit.desired = desired; // V10
    }
    for (const assigned of set) {
      const unit = this.#units.get(assigned.assignmentId) ?? this.#add(newReplica(assigned));
      unit.forgotten = false;
      lastRenewals.delete(assigned.assignmentId);
      if ((assigned.workload.volumes ?? assigned.workload.image ?? assigned.workload.app) !== undefined)
        this.#update(unit, assigned);
      this.#want(unit, this.#isServing(unit));
    }
    this.#gate.open();
  }

  /** The machine shuts down. */
  stopAll(): void {
    this.#gate.open();
    for (const unit of this.#units.values()) unit.desired = 'stopped';
    for (const unit of this.#units.values()) this.#want(unit, this.#isServing(unit));
  }

  /** Ends the agent's run, and leaves its programs running (V5). */
  close(): void {
    this.#isClosed = true;
    this.#options.box.watch = undefined;
  }

  #restore(record: Replica, assigned: Assigned | undefined): void {
    const { box, wallTime } = this.#options;
    const { assignmentId } = record.assigned;
    const wanted = assigned?.desired ?? 'stopped';
    const unit = this.#add({ ...record, assigned: assigned ?? record.assigned, wanted });
    unit.forgotten = assigned === undefined;
    const process = box.programs.get(assignmentId)?.handle;
    const recorded = processOf(record.phase);
    const code = process === undefined ? box.codeOf(assignmentId) : undefined;
    const exit = code === undefined ? undefined : { code, signal: undefined, lastLines: '' };
    const startedAt = recorded?.startedAt ?? wallTime();
    this.#input(unit, { kind: 'restored', process, startedAt, exit });
    this.#want(unit);
    if (process === undefined) this.#input(unit, { kind: 'groupGone' }); // of one that was being stopped
  }

  /** Its claims, its hold and `onIsolation` may change. */
  #update(unit: Unit, assigned: Assigned): void {
    const dependencies = assigned.dependencies ?? unit.replica.assigned.dependencies;
    unit.replica = { ...unit.replica, assigned: { ...assigned, dependencies } };
    this.#options.box.isolate(assigned);
  }

  #add(replica: Replica): Unit {
    const status = statusOf(replica, {}, this.#options.nextSequence(), undefined);
    const unit: Unit = { replica, status, desired: replica.wanted, forgotten: false, turn: 0 };
    this.#units.set(replica.assigned.assignmentId, unit);
    return unit;
  }

  #input(unit: Unit, input: ReplicaInput): void {
    if (this.#isClosed) return;
    const before = unit.replica;
    const { replica, effects } = step(before, input, defaultTiming);
    unit.replica = replica;
    const hasTurned = replica.phase.kind !== before.phase.kind;
    if (hasTurned) unit.turn += 1;
    for (const effect of effects) this.#perform(unit, effect);
    if (hasTurned || input.kind === 'restored') this.#report(unit);
    if (unit.forgotten && replica.phase.kind === 'ended') this.#units.delete(replica.assigned.assignmentId);
    this.#gate.review();
  }

  #perform(unit: Unit, effect: ReplicaEffect): void {
    const { box, prng } = this.#options;
    switch (effect.kind) {
      case 'launch':
        return this.#gate.add(unit);
      case 'signal': {
        const { process, signal, afterMs = 0 } = effect;
        const send = (): void => box.signal(unit.replica.assigned, process, signal);
        if (afterMs === 0) send();
        else this.#after(unit, afterMs, send);
        return;
      }
      case 'wakeAfter':
        return this.#after(unit, effect.delayMs, () => this.#input(unit, { kind: 'wake' }));
      case 'retry': {
        const { attempt } = effect;
        const { restartBackoff } = defaultTiming;
        const delayMs = attempt === 0 ? 0 : backoffMs(attempt - 1, prng.fraction(), restartBackoff);
        return this.#after(unit, delayMs, () => this.#input(unit, { kind: 'wake' }));
      }
    }
  }

  #launch(unit: Unit): void {
    const { box, prng, time, wallTime, volumes } = this.#options;
    time.after(drawFrom(prng, launchMs), () => {
      if (this.#isClosed) return;
      if (unit.replica.wanted !== 'running') {
        const message = 'it is not wanted any more';
        return this.#input(unit, { kind: 'launchFailed', reason: 'STOPPED', message });
      }
      const { assigned } = unit.replica;
      const pull = box.obtain(assigned);
      if (pull === 'pulling') return this.#launch(unit);
      if (pull === 'failed')
        return this.#input(unit, { kind: 'launchFailed', reason: 'IMAGE_FAILED', message: 'no such image' });
      if (volumes?.awaitsImageVolumes?.(assigned) === true) return this.#launch(unit);
      if (assigned.held === true && unit.status.preparation === undefined) this.#report(unit, 'done'); // V9
      if (assigned.held === true || volumes?.mayStart(assigned) === false) return this.#launch(unit);
      const program = box.start(assigned);
      volumes?.onStart(program);
      this.#input(unit, { kind: 'launched', process: program.handle, startedAt: wallTime() });
    });
  }

  #onEnd({ assigned, handle: process }: Program): void {
    const unit = this.#units.get(assigned.assignmentId);
    if (unit === undefined) return;
    const code = this.#options.box.codeOf(assigned.assignmentId);
    this.#input(unit, { kind: 'exited', process, exit: { code, signal: undefined, lastLines: '' } });
    this.#input(unit, { kind: 'groupGone' });
  }

  /** Unless its phase changes before. */
  #after(unit: Unit, ms: number, act: () => void): void {
    const { turn } = unit;
    this.#options.time.after(ms, () => {
      if (!this.#isClosed && unit.turn === turn) act();
    });
  }

  #isServing({ replica }: Unit): boolean {
    const program = this.#options.box.programs.get(replica.assigned.assignmentId);
    return replica.phase.kind === 'running' && program?.isReady === true;
  }

  /** Passes the desired state to a replica, or stops it if the lease is over (V6). */
  #want(unit: Unit, isServing = false): void {
    const { box, time } = this.#options;
    if (this.#isClosed) return;
    const isInContact = box.heardMs >= this.#startedMs && time.now - box.heardMs < agentLimits.leaseMs;
    const stage = box.stageOf(unit.replica.assigned);
    const isHeldBack = stage !== 'valid' || (needsContact(unit.replica) && !isInContact);
    const wanted = isHeldBack ? 'stopped' : unit.desired;
    for (const one of this.#units.values()) one.isIsolated = box.stageOf(one.replica.assigned) !== 'valid';
    if (wanted === 'stopped' && (stage === 'valid' || stage === 'ordered') && this.#order.delays(unit))
      return time.after(defaultTiming.stoppingPollMs, () => this.#want(unit, isServing)); // V10
    const isNewAttempt = isAttempt(unit.replica.assigned) && unit.replica.phase.kind === 'new';
    if (isNewAttempt && wanted !== unit.desired) return; // It waits for the lease.
    if (unit.desired === 'stopped' && unit.status.reason === 'ISOLATED') this.#report(unit); // The leader waits for STOPPED.
    this.#input(unit, { kind: 'want', wanted, isServing: isServing && !isHeldBack });
  }

  #lookAtLease(): void {
    this.#options.time.after(defaultTiming.adoptedPollMs, () => {
      if (this.#isClosed) return;
      for (const unit of this.#units.values()) {
        if (unit.replica.assigned.onIsolation === 'stop') this.#want(unit);
      }
      this.#lookAtLease();
    });
  }

  #report(unit: Unit, preparation?: 'done'): void {
    const { box, nextSequence, onStatus } = this.#options;
    const { replica } = unit;
    const program = box.programs.get(replica.assigned.assignmentId);
    const health = program && {
      ready: program.isReady,
      failure: program.isReady ? undefined : 'its check fails',
      isOverdue: program.wasReady || program.isOverdue,
    };
    const ports = program === undefined ? {} : { http: firstPort + program.handle.pid };
    unit.status = withIsolation(statusOf(replica, ports, nextSequence(), health), replica, unit.desired);
    if (preparation !== undefined) unit.status = { ...unit.status, preparation };
    unit.status = { ...unit.status, ...box.reportOf(replica.assigned) };
    onStatus(unit.status);
  }
}
