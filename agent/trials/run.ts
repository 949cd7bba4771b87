// One run of the services of a trial (trial.ts).
//
// R1. All images and paths are there, and all new volumes are filled, before the first service starts.
// R2. A service starts once those that it depends on are ready, or as steps have exited with status 0.
// R3. A service that exits while another one is still starting is restarted, since it may need that one without saying so.
// R4. The run passes if all services become ready, all commands then succeed, and the services still run. With `steadyMs`, they
//     must also stay ready for so long.
// R5. A service has the deadline of its rollout to become ready. The control gets at least its start period, since it must recover.

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { joinedServiceOf, joinedServicesOf } from '../../src/model/services/container-options.ts';
import type { Mount } from '../../src/model/services/container-schema.ts';
import { rolloutDefaults } from '../../src/model/services/rollout-policy.ts';
import { skipTestLabel, trialPortOf } from '../../src/model/volumes/backups.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { TrialService } from '../../src/protocol/agent/backup-orders.ts';
import { forIsolation, ImageFault, NoIsolatedNetwork, withoutNetwork } from '../runtimes/isolated.ts';
import type { Isolated, IsolateOptions } from '../runtimes/runtime.ts';
import {
  awaitCheck,
  awaitCommand,
  awaitPort,
  checkOf,
  describeEnd,
  listeningOf,
  startMsOf,
  toleranceMsOf,
  withOutput,
} from './check.ts';
import { SidecarFailure, TrialFailure } from './failure.ts';
import { createVolumes, prepareService, type Purpose, type TrialParts } from './preparation.ts';
import { needsInternet, networkProblem, sidecarKindOf } from './sidecars.ts';
import { stopCleanly } from './stopping.ts';

/** How each service has done in the control. */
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

type Lack = Pick<Mount, 'source'> & { readonly target?: string | undefined };

interface Member extends TrialService {
  readonly name: string;
  options: IsolateOptions;
  /** What it has in the cluster, and lacks here. */
  readonly lacks: readonly Lack[];
  isolated?: Isolated | undefined;
  restarts: number;
}

const pollMs = 500;
const restartMs = 2_000;
/** After so many, no other service waits for it any more (R3). */
const restartsMax = 10;
const steadyPollMs = 2_000;
/** How long the control waits for a sidecar. A tunnel that needs no other end is up at once. */
const sidecarMs = { tunnel: 15_000, helper: 45_000 };
/** A step may migrate all the data. */
const stepMs = 30 * 60_000;
/** Of the output in a failure. The result of a task has 2,000 characters. */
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

  /** Leaves the services running, so `remove` must follow. */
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
      isolated === undefined ? [] : { ...member, isolated, openPorts: listeningOf(isolated) },
    );
    for (const { name, isolated, options, openPorts } of started.toReversed()) {
      const uncleanStop = await stopCleanly(isolated, options.assigned, this.#options.signal);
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
      const options = { assigned, directory, ports, signal };
      this.#members.push({ ...one, name, options, lacks: lacksOf(live, assigned), restarts: 0 });
    }
    await createVolumes(
      this.#parts,
      directory,
      this.#members.map(({ options }) => options.assigned),
    );
    signal.throwIfAborted();
  }

  /** R2. The first failure ends the other starts. */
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
      const hadCompany = this.#hasCompany(member);
      const problem = await (member.isStep === true
        ? this.#awaitStep(member, isolated)
        : this.#awaitReady(member, isolated, elapsedMs));
      if (problem === undefined) return this.#setStarting(member, false);
      const mayRestart =
        (hadCompany || this.#hasCompany(member)) &&
        member.options.assigned.workload.restart !== 'never' &&
        elapsedMs() < this.#deadlineMsOf(member, isolated) &&
        (await isolated.endOf()) !== undefined;
      if (!mayRestart) throw await this.#errorOf(member, problem);
      await sleep(restartMs, undefined, { signal: this.#signal }); // R3
      member.isolated = undefined;
      await isolated.stop();
    }
  }

  #hasCompany(member: Member): boolean {
    return [...this.#starting].some((other) => other !== member && other.restarts < restartsMax);
  }

  #stopwatch(): () => number {
    const nowMs = (): number => performance.now() - (this.#options.excusedMs?.() ?? 0);
    const beganMs = nowMs();
    return () => nowMs() - beganMs;
  }

  /** How long the service has to become ready (R5). */
  #deadlineMsOf({ deadlineSeconds, options }: Member, isolated: Isolated): number {
    const deadlineMs = (deadlineSeconds ?? rolloutDefaults.deadlineSeconds) * 1_000;
    const isControl = this.#options.baseline === undefined;
    return isControl ? Math.max(deadlineMs, startMsOf(options.assigned, isolated)) : deadlineMs;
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

  /** Returns the problem, as does {@link #awaitStep}. The restore test of a single service needs only its command. */
  async #awaitReady(
    member: Member,
    isolated: Isolated,
    elapsedMs: () => number,
  ): Promise<string | undefined> {
    const { purpose, baseline } = this.#options;
    if (purpose === 'restore' && this.#members.length === 1 && member.commands.length > 0) return undefined;
    const { assigned } = member.options;
    const until = (limitMs: number): Promise<string | undefined> =>
      checkOf(isolated, assigned) === undefined
        ? this.#awaitUnchecked(member, isolated, (ms) => elapsedMs() > Math.min(ms, limitMs))
        : awaitCheck(isolated, member.options, () => elapsedMs() > limitMs);
    const deadlineMs = this.#deadlineMsOf(member, isolated);
    const kind = baseline === undefined ? sidecarKindOf(member, this.#services) : undefined;
    let problem = await until(kind === undefined ? deadlineMs : sidecarMs[kind]);
    if (problem !== undefined && kind !== undefined && !this.#needsInternet(member, problem))
      problem = await until(deadlineMs);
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
    const opened = this.#openedOf(member, ports);
    const isRequired = declared.length > 0 && opened !== undefined && opened.length > 0;
    const waitMs = opened?.length === 0 ? limits.closedPortMs : startMsOf(assigned, isolated);
    const isLate = (): boolean => isPast(isRequired ? Infinity : Math.max(waitMs, limits.closedPortMs));
    return awaitPort(isolated, options, { ports, isRequired, isLate });
  }

  /** Those of `ports` on which it listened in the control. Undefined in the control itself. */
  #openedOf({ name }: Member, ports: readonly number[]): readonly number[] | undefined {
    return this.#options.baseline?.get(name)?.openPorts.filter((port) => ports.includes(port));
  }

  async #awaitStep({ name, options }: Member, isolated: Isolated): Promise<string | undefined> {
    for (const endMs = performance.now() + stepMs; performance.now() < endMs;) {
      const end = await isolated.endOf();
      if (end !== undefined) return end.hasSucceeded ? undefined : describeEnd(`the step ${name}`, end);
      await sleep(pollMs, undefined, { signal: this.#signal });
    }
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
    const isChecked = checkOf(isolated, assigned) !== undefined;
    const limitMs = isChecked ? this.#deadlineMsOf(member, isolated) : startMsOf(assigned, isolated);
    for (const command of member.commands) {
      this.#options.onActivity(`running the test command in ${name}`);
      const elapsedMs = this.#stopwatch();
      const problem = await awaitCommand(isolated, options, command, () => elapsedMs() > limitMs);
      if (problem !== undefined) throw await this.#errorOf(member, problem);
    }
  }

  /** R4. A check may fail for as long as a replica would stay ready. */
  async #assertSteady(): Promise<void> {
    for (const endMs = performance.now() + (this.#options.steadyMs ?? 0); performance.now() < endMs;) {
      await sleep(steadyPollMs, undefined, { signal: this.#signal });
      for (const member of this.#members) {
        const { name, isolated, options } = member;
        await this.#assertRuns(member);
        const check = isolated && checkOf(isolated, options.assigned);
        if (isolated === undefined || check === undefined || (await isolated.endOf()) !== undefined) continue;
        const elapsedMs = this.#stopwatch();
        const problem = await awaitCheck(isolated, options, () => elapsedMs() > toleranceMsOf(check));
        if (problem !== undefined && !(await this.#hasCompleted(member)))
          throw await this.#errorOf(member, `${name} was ready, and then ${problem}`);
      }
    }
  }

  async #assertRuns(member: Member): Promise<void> {
    const end = await member.isolated?.endOf();
    if (end !== undefined && !(await this.#hasCompleted(member)))
      throw await this.#errorOf(member, describeEnd(`the service ${member.name}`, end));
  }

  /** Whether a member of an app has exited as its restart policy allows. One that served in the control must go on serving. */
  async #hasCompleted(member: Member): Promise<boolean> {
    const { isolated, options } = member;
    if (this.#openedOf(member, tcpPortsOf(member))?.[0] !== undefined) return false;
    if (this.#members.length === 1 || options.assigned.workload.restart === 'always') return false;
    return (await isolated?.endOf())?.hasSucceeded === true;
  }

  #setStarting(member: Member, isStarting: boolean): void {
    if (isStarting) this.#starting.add(member);
    else this.#starting.delete(member);
    const [first] = this.#starting;
    if (first !== undefined) this.#options.onActivity(`waiting for ${first.name} in isolation`);
  }

  /** The control of an update only has to show what works, and restored data reaches a helper only through its dependencies. */
  #needsInternet(member: Member, problem: string): boolean {
    const { purpose, baseline } = this.#options;
    // A leader of 0.4.0 does not say which images are new, so any service may be what the trial is about.
    if (purpose === 'update' && this.#services.every(({ running }) => running === undefined)) return false;
    const isLenient =
      purpose === 'update' ? baseline === undefined : purpose === 'restore' && member.after.length === 0;
    return needsInternet(member, this.#services, { problem, isLenient });
  }

  async #errorOf(member: Member, problem: string): Promise<Error> {
    const message = await this.#describe(member, problem);
    if (this.#needsInternet(member, problem)) return new SidecarFailure(member.name, message);
    // A rehearsal must not blame its node for a mount that the isolation has withheld.
    const missesMount = member.lacks.some(({ source, target = source }) => problem.includes(target));
    if (missesMount && this.#options.purpose === 'rehearsal') return new Error(message);
    const mayBeSkipped = this.#members.length > 1 && member.running === undefined;
    const hint = `\nIf ${member.name} needs the internet, give it the label ${skipTestLabel}.`;
    return new TrialFailure(mayBeSkipped && networkProblem.test(problem) ? message + hint : message);
  }

  /** Masks the secrets of all members, since one may print those of another. Then shortens the output. */
  async #describe({ name, lacks, options: own }: Member, problem: string): Promise<string> {
    const { masking } = this.#parts;
    const [first = '', ...lines] = problem.split('\n');
    const summary = await masking.message(first, own.assigned);
    let detail = lines.join('\n');
    for (const { options } of this.#members) detail = await masking.output(detail, options.assigned);
    const shown = detail.length > detailCharsMax ? `...${detail.slice(-detailCharsMax)}` : detail;
    const note =
      lacks.length === 0 ? '' : `${name} ran without ${lacks.map(({ source }) => source).join(', ')}.`;
    return [summary, shown, note].filter((line) => line !== '').join('\n');
  }
}

const tcpPortsOf = ({ options, udpPorts = [] }: Member): readonly number[] =>
  Object.entries(options.ports).flatMap(([name, port]) => (udpPorts.includes(name) ? [] : port));

const pathsOf = ({ workload: { mounts = [], devices = [], container } }: Assigned): readonly Lack[] => [
  ...mounts,
  ...(container?.shares ?? []).map(({ device, target }) => ({ source: device, target })),
  ...devices,
];

/** The mounts and devices of `live` that `isolated` does not have. */
const lacksOf = (live: Assigned, isolated: Assigned): readonly Lack[] =>
  pathsOf(live).filter((one) => pathsOf(isolated).every(({ source }) => source !== one.source));
