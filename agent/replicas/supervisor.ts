// Runs the replicas of this node: feeds events to each replica's state machine (replica.ts), and performs the resulting effects.
//
// V1. A replica's record is durable before its process starts. Later changes are saved as they happen.
// V2. The failure of one replica never affects the others or the agent.
// V3. A restarted agent adopts replicas at once, but starts none until a leader has sent a set or `launchHoldMs` has passed.
// V4. An assignment that leaves the set is stopped, reported, and then removed with its record. Its log is kept for a while.
//     Until it has ended, no replica of its service starts here (launch-gate.ts).
// V5. Processes keep running when the agent exits.
// V6. A replica with `onIsolation: stop` runs only within the node's lease (lease.ts).
// V7. Health checks run from the start of a process until it exits or is asked to stop.
// V8. A replica of a waking or recovering service counts as running as soon as it is ready, even before `aliveMs`: no other one serves.
// V9. A held replica gets its files and its image, and then waits until the leader releases it.
// V10. Replicas that stop together do so in the reverse order of their dependencies (stop-order.ts).

import { isDeepStrictEqual } from 'node:util';
import { backoffMs } from '../../src/lib/backoff.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { sleep } from '../../src/lib/until.ts';
import { sharesLoopback } from '../../src/model/network/client-source.ts';
import { proxyProtocolPorts } from '../../src/model/network/published-ports.ts';
import { exposedPortsOf } from '../../src/model/network/shared-networks.ts';
import type { ReplicaData } from '../../src/model/services/data-schema.ts';
import type { Replica, ReplicaRecord } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { ToProxy } from '../../src/protocol/agent/proxy-link.ts';
import { HealthChecks } from '../checks/health-checks.ts';
import type { HealthFiles } from '../checks/health-files.ts';
import { agentLimits } from '../limits.ts';
import { lastLinesOf } from '../logs/last-lines.ts';
import { dataOf } from '../mounts/replica-data.ts';
import { isSameHandle, type Handle, type Runtime } from '../runtimes/runtime.ts';
import type { SharedParts } from '../shared-parts.ts';
import type { Pausing } from '../volumes/pausing/pausing.ts';
import { isAttempt, timeLeftMs, withResult } from './attempt.ts';
import { drainLimitMs } from './draining.ts';
import { LaunchGate } from './launch-gate.ts';
import { Launcher } from './launcher.ts';
import { needsContact } from './lease-stages.ts';
import { hasOutput, type OutputReport, readOutput } from './output.ts';
import type { PortBook } from './ports.ts';
import { newReplica, processOf, step, type Exit, type ReplicaEffect, type ReplicaInput } from './replica.ts';
import { Restarts } from './restarts.ts';
import {
  statusOf,
  type Status,
  withIsolation,
  withWait,
  withWarnings,
  withCause,
  withOutput,
} from './status.ts';
import type { Launch, ReplicaStep } from './step.ts';
import { StopOrder } from './stop-order.ts';
import { Waits } from './waits.ts';

/**
 * How long to wait for the output of an exited process to close. If it closes, no other process writes to it, which saves a
 * search for leftovers that takes longer than a start.
 */
const outputEndMs = 30;

/** A replica with its state in this agent. */
interface Unit {
  replica: Replica;
  ports: Readonly<Record<string, number>>;
  status: Status;
  /** From the latest set. */
  desired: Assigned['desired'];
  /** It has left the set. */
  forgotten: boolean;
  /** Its lease has expired (V6). */
  isIsolated: boolean;
  /** An earlier agent started it, so its exit must be polled for. */
  adopted: boolean;
  /** The working directory of its next start, if it was adopted in another one. */
  nextPath?: string;
  /** Its process has exited, and cleanup is in progress. */
  ending: boolean;
  /** Nothing is left of the exited process. */
  isCleared: boolean;
  /** Known once it has started. */
  data: ReplicaData | undefined;
  /** Of an attempt that has succeeded. */
  output?: OutputReport;
  readonly restarts: Restarts;
  /** V9: ends its wait. */
  endHold: (() => void) | undefined;
  wake: NodeJS.Timeout | undefined;
  /** Sends a signal later. */
  leave: NodeJS.Timeout | undefined;
  /** V10: tries its stop again. */
  delayedStop: NodeJS.Timeout | undefined;
  /** Stops an attempt that takes too long. */
  timeout: NodeJS.Timeout | undefined;
}

/** An assignment of this node. */
export interface AssignedRun {
  readonly assignmentId: string;
  readonly index: number;
  readonly startedAt: string | undefined;
}

export interface RunningReplica {
  readonly assigned: Assigned;
  readonly process: Handle;
  readonly runtime: Runtime;
}

/** A replica with its ports, whether it runs or not. */
export interface Place {
  readonly assigned: Assigned;
  readonly ports: Readonly<Record<string, number>>;
}

export type LiveReplica = RunningReplica & Place;

export type ServingReplica = Extract<ToProxy, { type: 'replicas' }>['replicas'][number];

interface SupervisorOptions extends Pick<
  SharedParts,
  'runtimes' | 'logs' | 'records' | 'lease' | 'timing' | 'prng' | 'log'
> {
  readonly steps: readonly ReplicaStep[];
  readonly ports: PortBook;
  readonly pausing: Pick<Pausing, 'interrupt' | 'pausedTimeOf'>;
  readonly healthFiles: HealthFiles;
  readonly nextSequence: () => number;
  readonly onStatus: (status: Status) => void;
  /** A replica of the service is stopped, or was killed, because its lease has expired. */
  readonly onIsolated: (service: string) => void;
  /** The current URL of a service, if known. */
  readonly urlOf: (service: string) => string | undefined;
  /** Whether no replica of the service serves, so that one counts as running once it is ready (V8). */
  readonly isWaking: (service: string) => boolean;
  readonly isRecovering: (service: string) => boolean;
  readonly modelNamesOf: (service: string) => readonly string[];
  /** Why a replica must not go on, such as a failed disk. It is stopped as if it were unhealthy. */
  readonly faultOf: (assigned: Assigned) => string | undefined;
  /** Whether it has to restart, because its files pass to another user. */
  readonly hasFormerUser?: (assigned: Assigned) => boolean;
  /** The service's `rollout.drainSeconds` while this replica has open requests, otherwise 0. */
  readonly drainSecondsOf: (assigned: Assigned) => number;
  /** Whether it has data next to its source. */
  readonly hasWritten: (assigned: Assigned) => boolean;
}

export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #launcher: Launcher;
  readonly #units = new Map<string, Unit>();
  readonly #checks: HealthChecks;
  readonly #waits: Waits;
  /** Holds starts back after a restart of the agent, and while an old replica of the service ends (V3, V4). */
  readonly #gate = new LaunchGate({
    units: this.#units,
    launch: (unit) => void this.#launch(unit),
    onWait: ({ replica }, leftover) => {
      const { assignmentId } = replica.assigned;
      const old = leftover.replica.assigned.assignmentId;
      this.#options.logs.note(assignmentId, `this replica waits until ${old} has stopped`);
      this.#waits.begin(assignmentId, `the old replica ${old} to stop`);
    },
  });
  readonly #order = new StopOrder(this.#units);
  readonly #timers: NodeJS.Timeout[] = [];
  /** Set only while a replica is stopping. */
  #stoppingPoll: NodeJS.Timeout | undefined;
  #phase: 'running' | 'draining' | 'closed' = 'running';

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#waits = new Waits({
      afterMs: options.timing.reportWaitMs,
      stallMs: options.timing.stallMs,
      onChange: (assignmentId) => {
        const unit = this.#units.get(assignmentId);
        if (unit !== undefined) this.#report(unit);
      },
    });
    this.#launcher = new Launcher(options.steps, options.log);
    this.#checks = new HealthChecks({
      files: options.healthFiles,
      clock: systemClock,
      fraction: () => options.prng.fraction(),
      isWaking: options.isWaking,
      modelNamesOf: options.modelNamesOf,
      pausedTimeOf: (assignmentId) => options.pausing.pausedTimeOf(assignmentId),
      onReport: (assignmentId) => this.#onHealth(assignmentId),
      onUnhealthy: (assignmentId, process, message) => this.#onUnhealthy(assignmentId, process, message),
    });
  }

  /** Adopts the replicas of an earlier agent. `desired` is the last accepted set, if any. */
  async start(desired: readonly Assigned[] | undefined): Promise<void> {
    const { timing, records } = this.#options;
    const wanted = new Map(desired?.map((assigned) => [assigned.assignmentId, assigned]));
    const left = records.load().map((record) => {
      const { assigned } = record.replica;
      const known = wanted.get(assigned.assignmentId);
      wanted.delete(assigned.assignmentId);
      return this.#restore(record, desired === undefined ? assigned : known);
    });
    this.#options.healthFiles.prune(new Set(this.#units.keys()));
    for (const assigned of wanted.values()) {
      if (isAttempt(assigned) && !records.hasStarted(assigned.assignmentId)) continue; // A2 of attempt.ts
      left.push(this.#restore({ format: 1, replica: newReplica(assigned), ports: {} }, assigned));
    }
    records.pruneImageRecords(this.#units.keys());
    await Promise.all(left);
    this.#options.lease.guard.takeCharge();
    const every = (delayMs: number, poll: () => void): number =>
      this.#timers.push(setInterval(poll, delayMs));
    every(timing.adoptedPollMs, () => this.#pollLive());
    every(timing.adoptedPollMs, () => this.#pollLease());
    this.#timers.push(setTimeout(() => this.#gate.open(), timing.launchHoldMs));
  }

  /** Makes this node run exactly the assignments in `set`, each in its desired state. */
  apply(set: readonly Assigned[]): void {
    if (this.#phase === 'closed') return;
    const ids = new Set(set.map(({ assignmentId }) => assignmentId));
    // First, so that the gate knows the leftovers and the stopping replicas before a new replica comes to it.
    for (const [assignmentId, unit] of this.#units) if (!ids.has(assignmentId)) this.#forget(unit);
    if (this.#phase === 'draining') return;
    for (const { assignmentId, desired } of set) {
      const unit = this.#units.get(assignmentId);
      if (unit !== undefined) unit.desired = desired; // V10: all, before the first one stops
    }
    for (const assigned of set.toSorted(stoppedFirst)) {
      const unit = this.#units.get(assigned.assignmentId) ?? this.#add(newReplica(assigned), {});
      unit.forgotten = false;
      this.#options.lease.resumeRenewing(assigned);
      this.#changeHealth(unit, assigned);
      this.#changeIsolation(unit, assigned);
      changeNextStart(unit, assigned);
      changeRestartBar(unit, assigned);
      changeVolumes(unit, assigned);
      addImageMounts(unit, assigned);
      release(unit, assigned);
      changeDependencies(unit, assigned);
      changePriority(unit, assigned);
      changeAttachment(unit, assigned);
      this.#changeSite(unit, assigned);
      this.#want(unit, this.#isServing(unit));
    }
    this.#gate.open();
  }

  /** Reports a started replica again, because its runtime has new information. */
  reportAgain(assignmentId: string): void {
    const unit = this.#units.get(assignmentId);
    if (unit === undefined) return;
    unit.data = dataOf(unit.replica.assigned, this.#runtimeOf(unit));
    this.#report(unit);
  }

  /** A replica is not ready while its network has a fault. */
  setPathFault(assignmentId: string, fault: string | undefined): void {
    this.#checks.setPathFault(assignmentId, fault);
  }

  has(assignmentId: string): boolean {
    return this.#units.has(assignmentId);
  }

  /** The last report about each replica. */
  get statuses(): Status[] {
    return [...this.#units.values()].map(({ status }) => status);
  }

  /** Replicas with ports, for the proxy. */
  get serving(): readonly ServingReplica[] {
    return [...this.#units.values()].flatMap((unit) => {
      const { assigned } = unit.replica;
      const { state, ready } = unit.status;
      const { assignmentId: id, service, index, revision, workload } = assigned;
      const { address, sharedAddress, exposed } = this.#runtimeOf(unit).endpointOf?.(assigned) ?? {};
      if (workload.ports.length === 0 && address === undefined) return [];
      const ports = { ...unit.status.ports, ...exposedPortsOf(exposed) };
      const isReady = state === 'running' && ready !== false;
      const proxyProtocol = proxyProtocolPorts(workload);
      const marksOutside = (workload.level !== undefined && sharesLoopback(workload)) || undefined;
      const startedAt = state === 'running' ? unit.status.startedAt : undefined;
      const facts = { isReady, ports, proxyProtocol, marksOutside, address, sharedAddress, startedAt };
      return [{ id, service, index, revision, ...facts }];
    });
  }

  /** All replicas on this node, running or not. */
  get assigned(): readonly Assigned[] {
    return [...this.#units.values()].map(({ replica }) => replica.assigned);
  }

  get running(): readonly RunningReplica[] {
    return [...this.#units.values()].flatMap((unit) => {
      const process = processOf(unit.replica.phase)?.process;
      const { assigned } = unit.replica;
      return process === undefined ? [] : [{ assigned, process, runtime: this.#runtimeOf(unit) }];
    });
  }

  /** A replica that runs, and was not asked to stop. */
  liveOf(assignmentId: string): LiveReplica | undefined {
    const unit = this.#units.get(assignmentId);
    if (unit === undefined) return undefined;
    const live = processOf(unit.replica.phase);
    if (live === undefined || live.kind === 'stopping') return undefined;
    const { process } = live;
    return { assigned: unit.replica.assigned, ports: unit.ports, process, runtime: this.#runtimeOf(unit) };
  }

  /** A replica of this node, for its hooks. */
  placeOf(assignmentId: string): Place | undefined {
    const unit = this.#units.get(assignmentId);
    return unit && { assigned: unit.replica.assigned, ports: unit.ports };
  }

  /** The assignments of a service, or of one of its replicas; `startedAt`: of the process that runs now, if any. */
  runsOf(service: string, replica: number | undefined): readonly AssignedRun[] {
    return [...this.#units.values()]
      .map((unit) => unit.replica)
      .filter(({ assigned }) => assigned.service === service)
      .filter(({ assigned }) => replica === undefined || assigned.index === replica)
      .map(({ assigned: { assignmentId, index }, phase }) => ({
        assignmentId,
        index,
        startedAt: processOf(phase)?.startedAt,
      }));
  }

  /**
   * Stops every replica until the next agent starts, and resolves when all are gone or stuck. With `isReplaced`, other replicas take
   * over, and clients get time to switch to them.
   */
  async stopAll({ isReplaced }: { readonly isReplaced: boolean }): Promise<void> {
    this.#phase = 'draining';
    this.#gate.open();
    const units = [...this.#units.values()];
    for (const unit of units) unit.desired = 'stopped';
    for (const unit of units) this.#want(unit, isReplaced && this.#isServing(unit));
    const patienceEndMs = performance.now() + agentLimits.stuckReplicaMs;
    const isAwaited = (unit: Unit): boolean =>
      performance.now() < patienceEndMs ? unit.replica.phase.kind !== 'ended' : this.#order.isEnding(unit);
    while (units.some(isAwaited)) await sleep(this.#options.timing.stoppingPollMs);
  }

  /** Stops the replicas that have a fault, without waiting for the next poll. */
  checkFaults(): void {
    const isPolling = this.#timers.length > 0 && this.#phase !== 'closed';
    if (isPolling) this.#pollLive();
  }

  /** Stops supervising, and leaves the processes running (V5). */
  close(): void {
    this.#phase = 'closed';
    for (const timer of [...this.#timers, this.#stoppingPoll]) clearTimeout(timer);
    for (const unit of this.#units.values()) {
      clearTimeout(unit.wake);
      clearTimeout(unit.leave);
      clearTimeout(unit.delayedStop);
      clearTimeout(unit.timeout);
      unit.restarts.clear();
    }
    this.#options.lease.guard.close();
    this.#checks.close();
    this.#waits.close();
  }

  async #restore(record: ReplicaRecord, assigned: Assigned | undefined): Promise<void> {
    const { replica, ports } = record;
    const { phase } = replica;
    const { assignmentId, workload } = replica.assigned;
    const wanted = assigned?.desired ?? 'stopped';
    const unit = this.#add({ ...replica, assigned: assigned ?? replica.assigned, wanted }, ports);
    unit.forgotten = assigned === undefined;
    unit.adopted = true;
    if (unit.forgotten) this.#options.lease.stopRenewing(replica.assigned, { isInherited: true });
    this.#options.ports.adopt(assignmentId, ports);
    const recorded = processOf(phase);
    const isOver = phase.kind === 'waiting' || phase.kind === 'ended';
    const found = isOver ? undefined : await this.#runtimeOf(unit).find(replica.assigned, recorded?.process);
    const process = found?.kind === 'alive' ? found.handle : undefined;
    if (process !== undefined) keepPath(unit, workload.path);
    this.#options.log({ assignment: assignmentId, pid: process?.pid, phase: phase.kind }, 'replica adopted');
    // S6 of replica.ts, A1 of attempt.ts.
    const mayHaveRun = isAttempt(replica.assigned)
      ? found !== undefined && process === undefined
      : found?.kind === 'unknown' && phase.kind === 'launching' && workload.restart === 'never';
    const exit = found?.kind === 'ended' || mayHaveRun ? this.#exitOf(unit) : undefined;
    // The state machine kills a start's leftover processes only if the record names that start.
    if (found?.kind === 'ended' && recorded === undefined) this.#signal(unit, found.handle, 'SIGKILL');
    if (this.#options.records.hasStarted(assignmentId))
      unit.data = dataOf(replica.assigned, this.#runtimeOf(unit));
    const startedAt = recorded?.startedAt ?? new Date().toISOString();
    if (process !== undefined && wanted === 'stopped' && this.#order.delays(unit))
      unit.replica = { ...unit.replica, wanted: 'running' }; // V10
    if (process === undefined && needsContact(unit.replica))
      unit.replica = { ...unit.replica, wanted: 'stopped' };
    if (process === undefined && this.#options.lease.stageOf(unit.replica.assigned) === 'ended')
      this.#recordIsolation(unit);
    this.#input(unit, { kind: 'restored', process, startedAt, exit });
    this.#want(unit);
  }

  #add(replica: Replica, ports: Readonly<Record<string, number>>): Unit {
    const { assignmentId } = replica.assigned;
    const status = statusOf(replica, ports, this.#options.nextSequence(), undefined);
    const unit: Unit = {
      replica,
      ports,
      status,
      desired: replica.wanted,
      forgotten: false,
      isIsolated: false,
      adopted: false,
      ending: false,
      isCleared: false,
      data: undefined,
      restarts: new Restarts({
        stableMs: this.#options.timing.stableMs,
        note: (text) => this.#options.logs.note(assignmentId, text),
        withOutput: (message) => withOutput(message, this.#lastLines(unit)),
        onRecovered: () => this.#report(unit),
      }),
      endHold: undefined,
      wake: undefined,
      leave: undefined,
      delayedStop: undefined,
      timeout: undefined,
    };
    this.#units.set(assignmentId, unit);
    this.#options.logs.open(assignmentId);
    return unit;
  }

  #forget(unit: Unit): void {
    this.#options.lease.stopRenewing(unit.replica.assigned, { isInherited: false });
    unit.forgotten = true;
    unit.desired = 'stopped';
    this.#want(unit);
  }

  /** Every phase change goes through here. */
  #input(unit: Unit, input: ReplicaInput): void {
    if (this.#phase === 'closed') return;
    const before = unit.replica;
    const { replica: stepped, effects } = step(before, input, this.#options.timing);
    unit.replica = stepped;
    if (stepped.phase.kind !== before.phase.kind || input.kind === 'restored') this.#guard(unit);
    unit.restarts.onStep(before, stepped);
    if (isAttempt(before.assigned)) this.#followAttempt(unit, before, input);
    const { replica } = unit;
    if (replica.phase.kind !== before.phase.kind) {
      clearTimeout(unit.wake);
      clearTimeout(unit.leave);
      // An earlier agent may have run more steps of this launch than the launcher knows of.
      if (before.phase.kind === 'launching' && processOf(replica.phase) === undefined) {
        this.#launcher.teardown(replica.assigned, 'startFailed');
      }
    }
    this.#checkWhileLive(unit, before);
    if (replica.phase.kind === 'stopping') this.#pollStoppingSoon();
    // V1: a launch saves the record with its ports, so an end with an immediate retry is not saved separately. An agent that
    // finds the older record learns of the exit from the runtime.
    const isLaunched = replica.phase.kind === 'launching' || effects.some(isAtOnce);
    if (!isLaunched) this.#saveOrLog(unit, before);
    for (const effect of effects) this.#perform(unit, effect);
    if (replica.phase.kind === 'ended') this.#launcher.teardown(replica.assigned, 'ended');
    if (replica.phase.kind !== before.phase.kind || input.kind === 'restored') this.#report(unit);
    if (unit.forgotten && replica.phase.kind === 'ended') this.#drop(unit);
    this.#gate.review();
  }

  /** Runs an attempt's timeout while its process lives, and adds the result to its end. */
  #followAttempt(unit: Unit, before: Replica, input: ReplicaInput): void {
    const { phase, assigned } = unit.replica;
    const live = processOf(phase);
    const leftMs = live && timeLeftMs(assigned.workload, live.startedAt, Date.now());
    if (leftMs !== undefined) {
      unit.timeout ??= setTimeout(() => {
        if (!this.#hasJustEnded(unit)) this.#input(unit, { kind: 'timedOut' });
      }, leftMs);
    }
    // Before the success is saved, so that a power cut cannot leave it without its output.
    if (phase.kind === 'ended' && phase.end.reason === 'COMPLETED' && hasOutput(assigned.workload))
      unit.output ??= readOutput(this.#options.records.runFileOf(assigned.assignmentId));
    if (phase.kind !== 'ended' || before.phase.kind === 'ended') return;
    clearTimeout(unit.timeout);
    if (input.kind !== 'restored' && phase.end.startedAt === undefined) return;
    const end = withResult(phase.end, {
      finishedMs: this.#options.records.lastRecordedMs(assigned.assignmentId) ?? Date.now(),
      lastLines: this.#lastLines(unit),
      isCutOff: this.#options.lease.stageOf(assigned) !== 'valid',
    });
    unit.replica = { ...unit.replica, phase: { kind: 'ended', end } };
  }

  /** The process is gone, but the state machine has not been notified yet, for example because the agent was paused. */
  #hasJustEnded(unit: Unit): boolean {
    const live = processOf(unit.replica.phase);
    return live !== undefined && !this.#runtimeOf(unit).isAlive(live.process);
  }

  #perform(unit: Unit, effect: ReplicaEffect): void {
    switch (effect.kind) {
      case 'launch':
        return this.#gate.add(unit);
      case 'signal': {
        const { process, signal, afterMs } = effect;
        if (unit.isCleared) return;
        if (afterMs === undefined) this.#signal(unit, process, signal);
        else this.#drain(unit, afterMs, () => this.#signal(unit, process, signal));
        return;
      }
      case 'wakeAfter':
        return this.#wakeAfter(unit, effect.delayMs);
      case 'retry':
        return this.#wakeAfter(unit, this.#delayBefore(effect.attempt));
    }
  }

  /** S7 of replica.ts. The grace period begins with the signal. */
  #drain(unit: Unit, leaveMs: number, signal: () => void): void {
    const { drainSecondsOf, lease, timing } = this.#options;
    const sinceMs = performance.now();
    const poll = (): void => {
      const { assigned } = unit.replica;
      const limitMs = drainLimitMs(unit.replica, {
        drainSeconds: drainSecondsOf(assigned),
        isShuttingDown: this.#phase === 'draining',
        isLeaseOver: lease.stageOf(assigned) !== 'valid',
      });
      if (performance.now() - sinceMs < limitMs) {
        clearTimeout(unit.wake);
        unit.leave = setTimeout(poll, timing.stoppingPollMs);
      } else {
        signal();
        this.#wakeAfter(unit, assigned.workload.stop.graceSeconds * 1_000);
      }
    };
    unit.leave = setTimeout(poll, leaveMs);
  }

  async #launch(unit: Unit): Promise<void> {
    const { assignmentId } = unit.replica.assigned;
    const isWanted = (): boolean => this.#phase !== 'closed' && unit.replica.wanted === 'running';
    this.#waits.end(assignmentId); // The gate has let it pass.
    if (unit.nextPath !== undefined) setPath(unit, unit.nextPath);
    const launch: Launch = {
      replica: unit.replica,
      ports: unit.ports,
      latest: () => unit.replica.assigned,
      isWanted,
      waitFor: (what, work) => this.#waits.during(assignmentId, what, work),
      onProgress: (what) => this.#waits.progress(assignmentId, what),
      untilReleased: async () => {
        while (unit.replica.assigned.held === true && isWanted()) await this.#hold(unit);
        launch.replica = unit.replica;
      },
      refreshUrls: () => {
        const urls = refreshUrls(unit, this.#options.urlOf);
        launch.replica = unit.replica;
        return urls;
      },
    };
    const onExit = (process: Handle): void => {
      // The runtime lost its watcher, but the process lives: the supervisor polls it from now on.
      if (this.#runtimeOf(unit).isAlive(process)) unit.adopted = true;
      else void this.#onEnded(unit, process);
    };
    const launched = await this.#launcher.launch(launch, () =>
      this.#runtimeOf(unit).start({ assigned: launch.replica.assigned, ports: launch.ports, onExit }),
    );
    if (launched.kind === 'failed') {
      const { reason, message } = launched;
      return this.#input(unit, { kind: 'launchFailed', reason, message });
    }
    unit.adopted = false;
    unit.ports = launch.ports;
    unit.data = dataOf(launch.replica.assigned, this.#runtimeOf(unit));
    const { process, startedAt } = launched;
    this.#options.log({ assignment: assignmentId, pid: process.pid }, 'replica started');
    this.#input(unit, { kind: 'launched', process, startedAt });
  }

  /** V9. Resolves when the replica is released, or is not wanted any more. */
  async #hold(unit: Unit): Promise<void> {
    const { assignmentId } = unit.replica.assigned;
    await new Promise<void>((resolve) => {
      unit.endHold = resolve;
      this.#waits.beginHold(assignmentId);
    });
    unit.endHold = undefined;
    this.#waits.end(assignmentId);
  }

  /** Has the guard watch the process of a replica with `onIsolation: stop`, for as long as there is one (V6). */
  #guard(unit: Unit): void {
    const { lease } = this.#options;
    const { assigned, phase } = unit.replica;
    const live = processOf(phase);
    if (live === undefined || assigned.onIsolation !== 'stop') lease.guard.release(assigned.assignmentId);
    else lease.enforce(assigned, this.#runtimeOf(unit).guardTarget(assigned, live.process));
  }

  #wakeAfter(unit: Unit, delayMs: number): void {
    clearTimeout(unit.wake);
    unit.wake = setTimeout(() => {
      const { phase, assigned } = unit.replica;
      // A replica is not stable while its liveness check fails, whatever its uptime.
      const isEarly = phase.kind === 'running' && !this.#checks.isStable(assigned.assignmentId);
      if (isEarly) this.#wakeAfter(unit, delayMs);
      else this.#input(unit, { kind: 'wake' });
    }, delayMs);
  }

  /** Runs health checks from the start of a process until it exits or is asked to stop (V7). */
  #checkWhileLive({ replica, ports, adopted }: Unit, before: Replica): void {
    const { assigned, phase } = replica;
    const { assignmentId } = assigned;
    if (phase.kind !== 'starting' && phase.kind !== 'running') return this.#checks.end(assignmentId);
    if (isAttempt(assigned) || this.#checks.reportOf(assignmentId) !== undefined) return;
    const { process, startedAt } = phase;
    const runtime = this.#options.runtimes[assigned.workload.runtime];
    const mayServe = adopted && before.phase.kind === 'running';
    this.#checks.begin({ assigned, ports, runtime, process, startedAt, isAdopted: adopted, mayServe });
  }

  /** Health checks change in place. A changed workload is a new assignment. */
  #changeHealth(unit: Unit, { health }: Assigned): void {
    const before = unit.replica;
    if (isDeepStrictEqual(before.assigned.health, health)) return;
    const { health: _health, ...rest } = before.assigned;
    unit.replica = { ...before, assigned: { ...rest, ...(health !== undefined && { health }) } };
    this.#saveOrLog(unit, before);
    this.#checks.change(unit.replica.assigned);
  }

  /** Applies a changed `onIsolation` or lease without a restart (V6). */
  #changeIsolation(unit: Unit, { onIsolation, leaseSeconds }: Assigned): void {
    const before = unit.replica;
    const { onIsolation: formerIsolation, leaseSeconds: formerSeconds, ...rest } = before.assigned;
    if (formerIsolation === onIsolation && formerSeconds === leaseSeconds) return;
    const assigned = {
      ...rest,
      ...(onIsolation && { onIsolation }),
      ...(leaseSeconds !== undefined && { leaseSeconds }),
    };
    unit.replica = { ...before, assigned };
    if (before.phase.kind === 'launching') this.#options.lease.enforce(assigned);
    else this.#guard(unit);
    this.#saveOrLog(unit, before);
  }

  #onHealth(assignmentId: string): void {
    const unit = this.#units.get(assignmentId);
    if (unit?.replica.phase.kind === 'starting') {
      const { service } = unit.replica.assigned;
      if (!this.#options.isWaking(service) && !this.#options.isRecovering(service)) return;
      if (this.#checks.reportOf(assignmentId)?.ready === true) this.#input(unit, { kind: 'wake' }); // V8
      return;
    }
    if (unit?.replica.phase.kind !== 'running') return; // Reported with the next phase change.
    const before = unit.status;
    this.#report(unit);
    const { reason, ready } = unit.status;
    if (reason !== undefined && before.reason === undefined) {
      const failure = this.#checks.reportOf(assignmentId)?.failure;
      this.#options.logs.note(assignmentId, `this replica is not ready: ${failure}`);
    } else if (ready === true && before.reason !== undefined) {
      this.#options.logs.note(assignmentId, 'this replica is ready again');
    }
  }

  #onUnhealthy(assignmentId: string, process: Handle, message: string): void {
    const unit = this.#units.get(assignmentId);
    if (unit === undefined) return;
    this.#options.log({ assignment: assignmentId, message }, 'replica is unhealthy');
    this.#options.logs.note(assignmentId, `restarting this replica: ${message}`);
    this.#input(unit, { kind: 'unhealthy', process, message, isServing: this.#isServing(unit) });
  }

  /** Kills the replica if `memory` bytes exceed its limit (S9 of replica.ts). */
  checkMemory({ assigned, process, runtime }: RunningReplica, memory: number): void {
    const unit = this.#units.get(assigned.assignmentId);
    if (unit === undefined || unit.replica.phase.kind === 'stopping') return;
    const message = runtime.outOfMemory(assigned, memory);
    if (message === undefined) return;
    this.#options.log({ assignment: assigned.assignmentId, message }, 'replica is out of memory');
    this.#options.logs.note(assigned.assignmentId, `killing this replica: ${message}`);
    this.#input(unit, { kind: 'outOfMemory', process, message });
  }

  /** S7 of replica.ts: clients may be using it. */
  #isServing({ replica }: Unit): boolean {
    const { assignmentId, service, workload } = replica.assigned;
    const isReady = this.#checks.reportOf(assignmentId)?.ready !== false;
    // The containers of an app call it on any port, and can switch to another replica here.
    const hasSibling = (): boolean =>
      workload.app !== undefined &&
      workload.runtime === 'container' &&
      [...this.#units.values()].some(
        ({ replica: other, desired }) =>
          other !== replica &&
          other.assigned.service === service &&
          desired === 'running' &&
          other.phase.kind === 'running',
      );
    return replica.phase.kind === 'running' && isReady && (workload.ports.length > 0 || hasSibling());
  }

  /** Finds the exits of adopted processes, and faults that only the runtime or the node sees. */
  #pollLive(): void {
    for (const unit of this.#units.values()) {
      const { phase, assigned } = unit.replica;
      if (phase.kind !== 'starting' && phase.kind !== 'running') continue;
      const runtime = this.#runtimeOf(unit);
      const fault = runtime.faultOf?.(assigned) ?? this.#options.faultOf(assigned);
      const change =
        runtime.isRewired?.(assigned) === true
          ? 'its networks have changed'
          : this.#options.hasFormerUser?.(assigned) === true
            ? 'its user has changed'
            : undefined;
      if (unit.adopted && !runtime.isAlive(phase.process)) void this.#onEnded(unit, phase.process);
      else if (fault !== undefined) this.#onUnhealthy(assigned.assignmentId, phase.process, fault);
      else if (
        !isAttempt(assigned) &&
        assigned.mustNotRestart !== true &&
        change !== undefined &&
        !this.#options.pausing.pausedTimeOf(assigned.assignmentId).isPaused // It would miss the signal, or spoil a copy.
      ) {
        this.#options.logs.note(assigned.assignmentId, `restarting this replica: ${change}`);
        this.#input(unit, { kind: 'outdated', process: phase.process, isServing: this.#isServing(unit) });
      }
    }
  }

  /** The main process has exited: kills its leftovers, then waits for its last output to reach the log. */
  async #onEnded(unit: Unit, process: Handle): Promise<void> {
    // The guard may have killed it while this agent was stalled. That is no crash.
    if (this.#options.lease.stageOf(unit.replica.assigned) === 'ended') this.#want(unit);
    const live = processOf(unit.replica.phase);
    if (unit.ending || live === undefined || !isSameHandle(live.process, process)) return;
    let leftOthers = false;
    if (live.kind !== 'stopping') {
      unit.ending = true;
      await this.#runtimeOf(unit).flushLogs(unit.replica.assigned, outputEndMs);
      leftOthers = this.#signal(unit, process, 'SIGKILL');
      await this.#runtimeOf(unit).flushLogs(unit.replica.assigned, this.#options.timing.drainMs);
      unit.ending = false;
    }
    const exit = this.#exitOf(unit);
    if (exit.outOfMemory !== undefined) {
      this.#options.logs.note(unit.replica.assigned.assignmentId, `this replica ended: ${exit.outOfMemory}`);
    }
    // V10: it was waiting for its stop, so it has not completed, and is not restarted.
    if (unit.desired === 'stopped' && unit.replica.assigned.workload.restart !== 'never')
      unit.replica = { ...unit.replica, wanted: 'stopped' };
    unit.isCleared = live.kind !== 'stopping';
    this.#input(unit, { kind: 'exited', process, exit: { ...exit, leftOthers } });
    unit.isCleared = false;
    this.#finishStop(unit);
  }

  /** How the last process of a replica ended. */
  #exitOf(unit: Unit): Exit {
    const end = this.#runtimeOf(unit).endOf(unit.replica.assigned);
    const lastLines = this.#lastLines(unit);
    if (end?.kind === 'exited') {
      const { code, signal, outOfMemory } = end;
      return { code, signal, lastLines, outOfMemory };
    }
    return { code: undefined, signal: undefined, lastLines, obstacle: end?.message };
  }

  #runtimeOf({ replica }: Unit): Runtime {
    return this.#options.runtimes[replica.assigned.workload.runtime];
  }

  /** True if any process received the signal. */
  #signal(unit: Unit, process: Handle, signal: NodeJS.Signals): boolean {
    const isSent = this.#runtimeOf(unit).signal(unit.replica.assigned, process, signal);
    if (signal === 'SIGKILL') this.#order.onKill(process);
    if (isSent) this.#options.pausing.interrupt(unit.replica.assigned);
    return isSent;
  }

  /** V6. `isServing`: S7 of replica.ts. */
  #want(unit: Unit, isServing = false): void {
    const { lease } = this.#options;
    const stage = lease.stageOf(unit.replica.assigned);
    const isHeldBack = stage !== 'valid' || (needsContact(unit.replica) && !lease.isInContact);
    const wanted = isHeldBack ? 'stopped' : unit.desired;
    if (stage === 'ordered' && !unit.isIsolated) this.#markIsolated(); // V10: all, before the first one stops
    unit.isIsolated = stage !== 'valid';
    clearTimeout(unit.delayedStop);
    if (wanted === 'stopped' && (stage === 'valid' || stage === 'ordered') && this.#order.delays(unit)) {
      unit.delayedStop = setTimeout(() => this.#want(unit, isServing), this.#options.timing.stoppingPollMs); // V10
      return;
    }
    if (wanted === 'stopped' && isAttempt(unit.replica.assigned)) {
      // A stop would be final. A new attempt waits for the lease, and one that has exited keeps its own result.
      const isWaiting = unit.replica.phase.kind === 'new' && unit.desired === 'running';
      if (isWaiting || this.#hasJustEnded(unit)) return;
    }
    if (unit.desired === 'stopped' && unit.status.reason === 'ISOLATED') this.#report(unit); // The leader waits for STOPPED.
    if (wanted === 'stopped') unit.endHold?.();
    if (unit.isIsolated) this.#recordIsolation(unit);
    this.#input(unit, { kind: 'want', wanted, isServing: isServing && !isHeldBack });
    const live = processOf(unit.replica.phase);
    if (stage === 'ended' && live !== undefined) this.#signal(unit, live.process, 'SIGKILL'); // The guard may be dead.
  }

  #markIsolated(): void {
    for (const unit of this.#units.values())
      unit.isIsolated = this.#options.lease.stageOf(unit.replica.assigned) !== 'valid';
  }

  /** Does nothing for a replica that does not run, is to stop anyway, or has ended with a reboot. */
  #recordIsolation({ replica: { assigned, phase }, desired }: Unit): void {
    const { lease, logs, onIsolated } = this.#options;
    if ((phase.kind !== 'starting' && phase.kind !== 'running') || desired !== 'running' || !lease.wasGranted)
      return;
    logs.note(
      assigned.assignmentId,
      'this replica is stopped: its node had no contact with the leader until its lease expired',
    );
    onIsolated(assigned.service);
  }

  #pollLease(): void {
    const { lease } = this.#options;
    const { isOver } = lease;
    lease.guard.ensure();
    for (const unit of this.#units.values()) {
      const { assigned, phase } = unit.replica;
      const isSteady = !isOver && !unit.isIsolated && phase.kind === 'running';
      if (assigned.onIsolation === 'stop' && !isSteady) this.#want(unit);
    }
  }

  /** The first failure restarts at once, and consecutive ones back off (S3 of replica.ts). */
  #delayBefore(attempt: number): number {
    const { prng, timing } = this.#options;
    return attempt === 0 ? 0 : backoffMs(attempt - 1, prng.fraction(), timing.restartBackoff);
  }

  #pollStoppingSoon(): void {
    this.#stoppingPoll ??= setTimeout(() => this.#pollStopping(), this.#options.timing.stoppingPollMs);
  }

  #pollStopping(): void {
    this.#stoppingPoll = undefined;
    for (const unit of this.#units.values()) {
      if (unit.replica.phase.kind === 'stopping') this.#pollStoppingSoon();
      this.#finishStop(unit);
    }
  }

  /** Does nothing unless the replica is stopping, and none of its processes is left. */
  #finishStop(unit: Unit): void {
    const { phase, assigned } = unit.replica;
    if (phase.kind !== 'stopping' || !this.#runtimeOf(unit).isGone(assigned, phase.process)) return;
    this.#input(unit, { kind: 'exited', process: phase.process, exit: this.#exitOf(unit) });
    this.#input(unit, { kind: 'groupGone' });
  }

  #lastLines(unit: Unit): string {
    try {
      return lastLinesOf(this.#options.logs.open(unit.replica.assigned.assignmentId)).join('\n');
    } catch (error) {
      return `(its log cannot be read: ${messageOf(error)})`;
    }
  }

  /** A replica that ran before the cluster asked for its site reports that now. */
  #changeSite(unit: Unit, { site }: Assigned): void {
    const { assigned, phase } = unit.replica;
    if (site === undefined || isDeepStrictEqual(assigned.site, site)) return;
    unit.replica = { ...unit.replica, assigned: { ...assigned, site } };
    if (assigned.site === undefined && phase.kind === 'running') this.#report(unit);
  }

  #report(unit: Unit): void {
    const { replica, ports } = unit;
    const { assignmentId } = replica.assigned;
    const status = statusOf(
      replica,
      ports,
      this.#options.nextSequence(),
      this.#checks.reportOf(assignmentId),
    );
    unit.status = withWait(withIsolation(status, replica, unit.desired), this.#waits.reportOf(assignmentId));
    unit.status = withCause(unit.status, unit.restarts.failure, () => this.#lastLines(unit));
    if (unit.data !== undefined) unit.status = { ...unit.status, data: unit.data };
    if (this.#options.hasWritten(replica.assigned))
      unit.status = { ...unit.status, data: { mounts: [], imageVolumes: [], ...unit.data, written: true } };
    if (unit.output !== undefined) unit.status = { ...unit.status, ...unit.output };
    // A moved tag is reported before it starts, because a failover must run that image even if no later report arrives.
    const moved = this.#runtimeOf(unit).movedTagOf?.(replica.assigned);
    const image = this.#runtimeOf(unit).imageOf?.(replica.assigned) ?? moved;
    const tagged = image && (this.#runtimeOf(unit).taggedIdOf?.(replica.assigned) ?? moved?.id);
    if (image !== undefined) unit.status = { ...unit.status, image, ...(tagged !== undefined && { tagged }) };
    const { exposed = [] } = this.#runtimeOf(unit).endpointOf?.(replica.assigned) ?? {};
    if (exposed.length > 0) unit.status = { ...unit.status, exposed: [...exposed] };
    const site = processOf(replica.phase) && this.#runtimeOf(unit).siteOf?.(replica.assigned);
    if (site !== undefined) unit.status = { ...unit.status, site };
    unit.status = withWarnings(unit.status, this.#runtimeOf(unit).warningsOf?.(replica.assigned));
    this.#options.onStatus(unit.status);
  }

  /** A failed save is only logged: the next agent finds the process by its mark (V2). */
  #saveOrLog(unit: Unit, before: Replica): void {
    if (unit.replica === before) return;
    try {
      this.#options.records.save({ format: 1, replica: unit.replica, ports: unit.ports });
    } catch (error) {
      const assignment = unit.replica.assigned.assignmentId;
      this.#options.log({ assignment, error: messageOf(error) }, 'replica record cannot be saved');
    }
  }

  /** Removes a replica whose assignment has left the set (V4). */
  #drop(unit: Unit): void {
    const { assigned } = unit.replica;
    const { assignmentId } = assigned;
    if (this.#units.get(assignmentId) !== unit) return;
    this.#units.delete(assignmentId);
    this.#options.lease.resumeRenewing(assigned);
    this.#launcher.teardown(assigned, 'removed');
  }
}

const stoppedFirst = (a: Assigned, b: Assigned): number =>
  Number(b.desired === 'stopped') - Number(a.desired === 'stopped');

const isAtOnce = (effect: ReplicaEffect): boolean => effect.kind === 'retry' && effect.attempt === 0;

/** Updates and returns the URLs of the replica's dependencies, whose ports may have changed. */
function refreshUrls(unit: Unit, urlOf: (service: string) => string | undefined): readonly string[] {
  const { assigned } = unit.replica;
  const entries = Object.entries(assigned.urls ?? {}).map(
    ([name, url]) => [name, urlOf(name) ?? url] as const,
  );
  unit.replica = { ...unit.replica, assigned: { ...assigned, urls: Object.fromEntries(entries) } };
  return entries.map(([, url]) => url);
}

/** A running replica keeps the files that it was started in, which protects them from eviction (D3 of versions.ts). */
function keepPath(unit: Unit, startedIn: string): void {
  const { path } = unit.replica.assigned.workload;
  if (path === startedIn) return;
  unit.nextPath = path;
  setPath(unit, startedIn);
}

function setPath(unit: Unit, path: string): void {
  const { assigned } = unit.replica;
  unit.replica = { ...unit.replica, assigned: { ...assigned, workload: { ...assigned.workload, path } } };
}

/** V9. Its GPUs are assigned with the release. */
function release(unit: Unit, { held, gpus }: Assigned): void {
  const { held: wasHeld, ...assigned } = unit.replica.assigned;
  if (wasHeld === undefined || held !== undefined) return;
  unit.replica = { ...unit.replica, assigned: { ...assigned, ...(gpus !== undefined && { gpus }) } };
  unit.endHold?.();
}

/** Like `changeNextStart`. An abort of the rollout lifts the bar. */
function changeRestartBar(unit: Unit, { mustNotRestart }: Assigned): void {
  const { mustNotRestart: before, ...assigned } = unit.replica.assigned;
  if (before === mustNotRestart) return;
  unit.replica = { ...unit.replica, assigned: { ...assigned, ...(mustNotRestart && { mustNotRestart }) } };
}

/** Like `changeNextStart`. A volume that is not listed any more must not be used. */
function changeVolumes(unit: Unit, { volumes }: Assigned): void {
  const { volumes: before, ...assigned } = unit.replica.assigned;
  if (isDeepStrictEqual(before, volumes)) return;
  unit.replica = { ...unit.replica, assigned: { ...assigned, ...(volumes !== undefined && { volumes }) } };
}

/** V10. The replica of a deleted service keeps those that it had. */
function changeDependencies(unit: Unit, { dependencies, desired }: Assigned): void {
  const { dependencies: before, ...assigned } = unit.replica.assigned;
  if (isDeepStrictEqual(before, dependencies) || (desired === 'stopped' && dependencies === undefined))
    return;
  unit.replica = { ...unit.replica, assigned: { ...assigned, ...(dependencies && { dependencies }) } };
}

function changePriority(unit: Unit, { priority }: Assigned): void {
  const { assigned } = unit.replica;
  if (assigned.priority !== priority) unit.replica = { ...unit.replica, assigned: { ...assigned, priority } };
}

/** The leader's response to `asksForVolumes`: the one change of a workload within an assignment. */
function addImageMounts(unit: Unit, next: Assigned): void {
  const { asksForVolumes, ...assigned } = unit.replica.assigned;
  if (asksForVolumes === undefined) return;
  const isSame = isDeepStrictEqual(assigned.workload.volumes, next.workload.volumes);
  if (isSame && next.asksForVolumes === true) return;
  const workload = { ...next.workload, path: assigned.workload.path };
  const asks = next.asksForVolumes === true && { asksForVolumes };
  unit.replica = { ...unit.replica, assigned: { ...assigned, workload, ...asks } };
}

/**
 * Takes over changes for the next start: secrets sealed to a new key, other dependencies, its user, or an image pinned by a revert. They
 * need no save, since the next agent reads them from the set.
 */
function changeNextStart(unit: Unit, next: Assigned): void {
  const { secrets, urls, pin, storedImage, buildFailure, user, access } = next;
  if ((secrets ?? urls ?? pin ?? storedImage ?? buildFailure ?? access) === undefined) return;
  const { assigned } = unit.replica;
  const changed = {
    ...(secrets !== undefined && { secrets }),
    ...(urls !== undefined && { urls }),
    ...(pin && { pin }),
    ...(storedImage && { storedImage }),
    ...(buildFailure !== undefined && { buildFailure }),
    ...(user && { user }),
    ...(access && { access }),
  };
  unit.replica = { ...unit.replica, assigned: { ...assigned, ...changed } };
}

/** A container that runs on other networks is then restarted. */
function changeAttachment(unit: Unit, { attachment }: Assigned): void {
  const { attachment: before, ...assigned } = unit.replica.assigned;
  if (isDeepStrictEqual(before, attachment)) return;
  unit.replica = { ...unit.replica, assigned: { ...assigned, ...(attachment && { attachment }) } };
}
