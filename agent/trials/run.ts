// `TrialRun` starts the services of a trial (trial.ts) once, in isolation, and checks that they work. Callers
// use `check`, then optionally `shutDown`, and always `remove`.
//
// R1. All images and paths are present, and all new volumes are filled, before the first service starts.
// R2. A service starts once its dependencies are ready. A dependency that is a one-shot step must have exited
//     with status 0.
// R3. A service that exits while another one is still starting is restarted, since it may need that one
//     without declaring it.
// R4. The run passes if all services become ready, all test commands then succeed, and the services still
//     run. With `steadyMs`, they must also stay ready for that long.
// R5. A service has the deadline of its rollout to become ready. In the control run, it gets at least its
//     start period, since it must recover as after a crash.

import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { sleep, until } from '../../src/lib/until.ts';
import { joinedServiceOf, joinedServicesOf } from '../../src/model/services/container-options.ts';
import type { Mount } from '../../src/model/services/container-schema.ts';
import { rolloutDefaults } from '../../src/model/services/rollout-policy.ts';
import { skipTestLabel, trialPortOf } from '../../src/model/volumes/backups.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { TrialService } from '../../src/protocol/agent/backup-orders.ts';
import { forIsolation, ImageFault, NoIsolatedNetwork, withoutNetwork } from '../runtimes/isolated.ts';
import type { Isolated } from '../runtimes/runtime.ts';
import {
  awaitCheck,
  awaitCommand,
  awaitPort,
  type CheckOptions,
  healthCheckFor,
  describeEnd,
  listeningPorts,
  startPeriodMs,
  failureToleranceMs,
  withOutput,
} from './check.ts';
import { SidecarFailure, TrialFailure } from './failure.ts';
import { createVolumes, prepareService, type Purpose, type TrialParts } from './preparation.ts';
import { needsInternet, networkProblem, sidecarKindOf } from './sidecars.ts';
import { stopCleanly } from './stopping.ts';

/** What the control run has shown about each service, for comparison with its new image. */
export type Baseline = ReadonlyMap<
  string,
  { readonly openPorts: readonly number[]; readonly uncleanStop: string | undefined }
>;

export interface RunOptions {
  readonly purpose: Purpose;
  /** An empty directory, apart from `volumes/NAME/data` for each volume that has data. The others start like new ones. */
  readonly directory: string;
  readonly signal: AbortSignal;
  readonly steadyMs?: number;
  /** The time that the trial has so far spent on work that the live app would not have. It does not count towards deadlines. */
  readonly excusedMs?: () => number;
  /** Absent: this run is the control, and starts `running` where a service has that. */
  readonly baseline?: Baseline;
  readonly onActivity: (activity: string) => void;
}

type WithheldPath = Pick<Mount, 'source'> & { readonly target?: string | undefined };

interface Member extends TrialService {
  readonly name: string;
  options: CheckOptions;
  /** The mounts and devices that it has in the cluster, but not in isolation. */
  readonly withheld: readonly WithheldPath[];
  isolated?: Isolated | undefined;
  restarts: number;
}

const restartMs = 2_000;
/** After this many restarts, a service no longer counts as starting (R3). */
const restartsMax = 10;
const steadyPollMs = 2_000;
/** How long the control waits for a sidecar. A tunnel that needs no other end is up at once. */
const sidecarMs = { tunnel: 15_000, helper: 45_000 };
/** A step may migrate all the data. */
const stepMs = 30 * 60_000;
/** Limits the output that a failure quotes. The result of a task has at most 2,000 characters. */
const detailCharsMax = 1_300;

export class TrialRun {
  readonly #parts: TrialParts;
  readonly #services: readonly TrialService[];
  readonly #options: RunOptions;
  readonly #failure = new AbortController();
  readonly #signal: AbortSignal;
  readonly #members: Member[] = [];
  /** Those that were started, and are not ready yet. */
  readonly #starting = new Set<Member>();

  constructor(parts: TrialParts, services: readonly TrialService[], options: RunOptions) {
    this.#parts = parts;
    this.#services = services;
    this.#options = options;
    this.#signal = AbortSignal.any([options.signal, this.#failure.signal]);
  }

  /** Starts and checks the services. It leaves them running, so `remove` must follow. */
  async check(): Promise<void> {
    await this.#prepare(); // R1
    await this.#startAll();
    for (const member of this.#members) await this.#runCommands(member);
    await this.#assertSteady();
    for (const member of this.#members) await this.#assertRuns(member); // R4
  }

  /** Stops the services as an update does: each before those that it depends on. */
  async shutDown(): Promise<Baseline> {
    const baseline = [];
    const started = this.#members.flatMap(({ isolated, ...member }) =>
      isolated === undefined ? [] : { ...member, isolated, openPorts: listeningPorts(isolated) },
    );
    for (const { name, isolated, options, openPorts } of started.toReversed()) {
      const uncleanStop = await stopCleanly(isolated, { ...options, signal: this.#options.signal });
      baseline.push([name, { openPorts, uncleanStop }] as const);
    }
    return new Map(baseline);
  }

  /** A container that cannot be removed now is left to the runtime's next cleanup. */
  async remove(): Promise<void> {
    for (const { isolated } of this.#members.toReversed()) await isolated?.stop().catch(() => {});
  }

  async #prepare(): Promise<void> {
    const { directory, purpose, baseline, onActivity } = this.#options;
    const signal = this.#signal;
    for (const [position, one] of this.#services.entries()) {
      const live = (baseline === undefined ? one.running : undefined) ?? one.service;
      const { service: name, workload } = live;
      onActivity(`preparing ${name}`);
      const assigned = await prepareService(this.#parts, forIsolation(live, position), { purpose, signal });
      const ports = Object.fromEntries(workload.ports.map((port, at) => [port.name, trialPortOf(port, at)]));
      const options = { assigned, directory, ports, signal, clock: this.#parts.clock };
      this.#members.push({ ...one, name, options, withheld: withheldPaths(live, assigned), restarts: 0 });
    }
    await createVolumes(
      this.#parts,
      directory,
      this.#members.map(({ options }) => options.assigned),
    );
    signal.throwIfAborted();
  }

  /** Starts each service after its dependencies (R2). The first failure aborts the other starts. */
  async #startAll(): Promise<void> {
    const starts = new Map<string, Promise<void>>();
    for (const member of this.#members) {
      const awaited = member.after.flatMap((name) => starts.get(name) ?? []);
      const start = Promise.all(awaited).then(() => this.#start(member));
      starts.set(
        member.name,
        start.catch((error: unknown) => this.#failure.abort(error)),
      );
    }
    await Promise.all(starts.values());
    this.#signal.throwIfAborted();
  }

  async #start(member: Member): Promise<void> {
    const elapsedMs = this.#stopwatch();
    this.#signal.throwIfAborted();
    this.#setStarting(member, true);
    for (; ; member.restarts++) {
      const isolated = await this.#isolate(member);
      const wereOthersStarting = this.#areOthersStarting(member);
      const problem = await (member.isStep === true
        ? this.#awaitStep(member, isolated)
        : this.#awaitReady(member, isolated, elapsedMs));
      if (problem === undefined) return this.#setStarting(member, false);
      const mayRestart =
        (wereOthersStarting || this.#areOthersStarting(member)) &&
        member.options.assigned.workload.restart !== 'never' &&
        elapsedMs() < this.#readyDeadlineMs(member, isolated) &&
        (await isolated.endOf()) !== undefined;
      if (!mayRestart) throw await this.#classifyFailure(member, problem);
      await sleep(restartMs, { clock: this.#parts.clock, signal: this.#signal }); // R3
      member.isolated = undefined;
      await isolated.stop();
    }
  }

  #areOthersStarting(member: Member): boolean {
    return [...this.#starting].some((other) => other !== member && other.restarts < restartsMax);
  }

  #stopwatch(): () => number {
    const nowMs = (): number => this.#parts.clock.monotonicMs() - (this.#options.excusedMs?.() ?? 0);
    const beganMs = nowMs();
    return () => nowMs() - beganMs;
  }

  /** How long the service has to become ready (R5). */
  #readyDeadlineMs({ deadlineSeconds, options }: Member, isolated: Isolated): number {
    const deadlineMs = (deadlineSeconds ?? rolloutDefaults.deadlineSeconds) * 1_000;
    const isControl = this.#options.baseline === undefined;
    return isControl ? Math.max(deadlineMs, startPeriodMs(options.assigned, isolated)) : deadlineMs;
  }

  async #isolate(member: Member): Promise<Isolated> {
    const { name, options } = member;
    try {
      member.isolated = await this.#parts.runtimes[options.assigned.workload.runtime].isolate(options);
      return member.isolated;
    } catch (error) {
      if (error instanceof NoIsolatedNetwork && this.#members.length === 1) {
        member.options = { ...options, assigned: withoutNetwork(options.assigned) };
        return this.#isolate(member);
      }
      // It cannot join the namespace of a container that has ended.
      for (const other of this.#members)
        if (joinedServicesOf(options.assigned.workload).includes(other.name)) await this.#assertRuns(other);
      const problem = `the service ${name} did not start: ${messageOf(error)}`;
      const message = await this.#describe(member, problem);
      throw error instanceof ImageFault ? new TrialFailure(message) : new Error(message);
    }
  }

  /**
   * Resolves with the problem if the service does not become ready. The restore test of a single service
   * needs only its command.
   */
  async #awaitReady(
    member: Member,
    isolated: Isolated,
    elapsedMs: () => number,
  ): Promise<string | undefined> {
    const { purpose, baseline } = this.#options;
    if (purpose === 'restore' && this.#members.length === 1 && member.commands.length > 0) return undefined;
    const { assigned } = member.options;
    const awaitReady = (limitMs: number): Promise<string | undefined> =>
      healthCheckFor(isolated, assigned) === undefined
        ? this.#awaitUnchecked(member, isolated, (ms) => elapsedMs() > Math.min(ms, limitMs))
        : awaitCheck(isolated, member.options, () => elapsedMs() > limitMs);
    const deadlineMs = this.#readyDeadlineMs(member, isolated);
    const kind = baseline === undefined ? sidecarKindOf(member, this.#services) : undefined;
    let problem = await awaitReady(kind === undefined ? deadlineMs : sidecarMs[kind]);
    if (problem !== undefined && kind !== undefined && !this.#needsInternet(member, problem))
      problem = await awaitReady(deadlineMs);
    return problem === undefined || (await this.#hasCompleted(member)) ? undefined : problem;
  }

  /**
   * As in a rollout, a service without a check is ready once it listens, or after a while if it does not. But a new image must listen
   * if the running one did. The port of an image shows when a database has recovered, even if no manifest names it.
   */
  #awaitUnchecked(
    member: Member,
    isolated: Isolated,
    isPast: (ms: number) => boolean,
  ): Promise<string | undefined> {
    const { name, options } = member;
    const { assigned } = options;
    // The ports of a shared network may be those of a service that starts later.
    const isShared = this.#services.some(
      ({ service }) => joinedServiceOf(service.workload.container?.network) === name,
    );
    const declared = isShared ? [] : tcpPortsOf(member);
    const ports =
      declared.length > 0 || assigned.workload.volumes === undefined ? declared : isolated.exposedPorts;
    const opened = this.#portsOpenInControl(member, ports);
    const isRequired = declared.length > 0 && opened !== undefined && opened.length > 0;
    const waitMs = opened?.length === 0 ? limits.closedPortMs : startPeriodMs(assigned, isolated);
    const isLate = (): boolean => isPast(isRequired ? Infinity : Math.max(waitMs, limits.closedPortMs));
    return awaitPort(isolated, options, { ports, isRequired, isLate });
  }

  /** Those of `ports` on which it listened in the control. Undefined in the control itself. */
  #portsOpenInControl({ name }: Member, ports: readonly number[]): readonly number[] | undefined {
    return this.#options.baseline?.get(name)?.openPorts.filter((port) => ports.includes(port));
  }

  async #awaitStep({ name, options }: Member, isolated: Isolated): Promise<string | undefined> {
    const { clock } = this.#parts;
    const end = await until(() => isolated.endOf(), {
      clock,
      signal: this.#signal,
      timeoutMs: stepMs,
      everyMs: 500,
    });
    if (end !== undefined) return end.hasSucceeded ? undefined : describeEnd(`the step ${name}`, end);
    return withOutput(
      `the step ${name} did not end within ${stepMs / 60_000} minutes`,
      options.assigned,
      isolated,
    );
  }

  async #runCommands(member: Member): Promise<void> {
    const { name, isolated, options } = member;
    if (isolated === undefined) return;
    const { assigned } = options;
    const isChecked = healthCheckFor(isolated, assigned) !== undefined;
    const limitMs = isChecked ? this.#readyDeadlineMs(member, isolated) : startPeriodMs(assigned, isolated);
    for (const command of member.commands) {
      this.#options.onActivity(`running the test command in ${name}`);
      const elapsedMs = this.#stopwatch();
      const problem = await awaitCommand(isolated, options, command, () => elapsedMs() > limitMs);
      if (problem !== undefined) throw await this.#classifyFailure(member, problem);
    }
  }

  /** Watches the services for `steadyMs` (R4). A check may fail for as long as a replica would stay ready. */
  async #assertSteady(): Promise<void> {
    const { clock } = this.#parts;
    for (const endMs = clock.monotonicMs() + (this.#options.steadyMs ?? 0); clock.monotonicMs() < endMs;) {
      await sleep(steadyPollMs, { clock, signal: this.#signal });
      for (const member of this.#members) {
        const { name, isolated, options } = member;
        await this.#assertRuns(member);
        const check = isolated && healthCheckFor(isolated, options.assigned);
        if (isolated === undefined || check === undefined || (await isolated.endOf()) !== undefined) continue;
        const elapsedMs = this.#stopwatch();
        const problem = await awaitCheck(isolated, options, () => elapsedMs() > failureToleranceMs(check));
        if (problem !== undefined && !(await this.#hasCompleted(member)))
          throw await this.#classifyFailure(member, `${name} was ready, and then ${problem}`);
      }
    }
  }

  async #assertRuns(member: Member): Promise<void> {
    const end = await member.isolated?.endOf();
    if (end !== undefined && !(await this.#hasCompleted(member)))
      throw await this.#classifyFailure(member, describeEnd(`the service ${member.name}`, end));
  }

  /** Whether a member of an app has exited as its restart policy allows. One that served in the control must go on serving. */
  async #hasCompleted(member: Member): Promise<boolean> {
    const { isolated, options } = member;
    if (this.#portsOpenInControl(member, tcpPortsOf(member))?.[0] !== undefined) return false;
    if (this.#members.length === 1 || options.assigned.workload.restart === 'always') return false;
    return (await isolated?.endOf())?.hasSucceeded === true;
  }

  #setStarting(member: Member, isStarting: boolean): void {
    if (isStarting) this.#starting.add(member);
    else this.#starting.delete(member);
    const [first] = this.#starting;
    if (first !== undefined) this.#options.onActivity(`waiting for ${first.name} in isolation`);
  }

  /**
   * Whether the problem is that of a sidecar without internet access. A helper is given the benefit of the
   * doubt in the control run of an update, which only has to show what works, and in a restore test if it has
   * no dependency through which restored data could reach it.
   */
  #needsInternet(member: Member, problem: string): boolean {
    const { purpose, baseline } = this.#options;
    // Without the images that run now, any service may be what the trial is about.
    if (purpose === 'update' && this.#services.every(({ running }) => running === undefined)) return false;
    const isLenient =
      purpose === 'update' ? baseline === undefined : purpose === 'restore' && member.after.length === 0;
    return needsInternet(member, this.#services, { problem, isLenient });
  }

  async #classifyFailure(member: Member, problem: string): Promise<Error> {
    const message = await this.#describe(member, problem);
    if (this.#needsInternet(member, problem)) return new SidecarFailure(member.name, message);
    // A rehearsal must not blame its node for a mount that the isolation has withheld.
    const missesMount = member.withheld.some(({ source, target = source }) => problem.includes(target));
    if (missesMount && this.#options.purpose === 'rehearsal') return new Error(message);
    const mayBeSkipped = this.#members.length > 1 && member.running === undefined;
    const hint = `\nIf ${member.name} needs the internet, give it the label ${skipTestLabel}.`;
    return new TrialFailure(mayBeSkipped && networkProblem.test(problem) ? message + hint : message);
  }

  /** Masks the secrets of all members, since one may print those of another. Then shortens the output. */
  async #describe({ name, withheld, options: own }: Member, problem: string): Promise<string> {
    const { masking } = this.#parts;
    const [first = '', ...lines] = problem.split('\n');
    const summary = await masking.message(first, own.assigned);
    let detail = lines.join('\n');
    for (const { options } of this.#members) detail = await masking.output(detail, options.assigned);
    const shown = detail.length > detailCharsMax ? `...${detail.slice(-detailCharsMax)}` : detail;
    const note =
      withheld.length === 0 ? '' : `${name} ran without ${withheld.map(({ source }) => source).join(', ')}.`;
    return [summary, shown, note].filter((line) => line !== '').join('\n');
  }
}

const tcpPortsOf = ({ options, udpPorts = [] }: Member): readonly number[] =>
  Object.entries(options.ports).flatMap(([name, port]) => (udpPorts.includes(name) ? [] : port));

const hostPaths = ({
  workload: { mounts = [], devices = [], container },
}: Assigned): readonly WithheldPath[] => [
  ...mounts,
  ...(container?.shares ?? []).map(({ device, target }) => ({ source: device, target })),
  ...devices,
];

/** The mounts and devices of `live` that `isolated` does not have. */
const withheldPaths = (live: Assigned, isolated: Assigned): readonly WithheldPath[] =>
  hostPaths(live).filter((one) => hostPaths(isolated).every(({ source }) => source !== one.source));
