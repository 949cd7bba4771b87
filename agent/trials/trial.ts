// A trial runs services in isolation on given directories (../runtimes/isolated.ts), and checks them. It knows nothing of where the
// data or the images come from. A node runs one at a time.
//
// T1. All images are there, and all new volumes are filled, before the first service starts.
// T2. A service starts once those that it depends on are ready, or as steps have exited with status 0.
// T3. A service that exits while another one is still starting is restarted, since it may need that one without saying so.
// T4. The trial passes if all services become ready, all commands then succeed, and the services still run. With `steadyMs`, they
//     must also stay ready for so long.

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../src/lib/errors.ts';
import { trialPortOf } from '../../src/model/volumes/backups.ts';
import type { TrialService } from '../../src/protocol/agent/backup-orders.ts';
import { forIsolation } from '../runtimes/isolated.ts';
import type { Isolated, IsolateOptions } from '../runtimes/runtime.ts';
import { Turns } from '../turns.ts';
import { checkOnce, checkService, describeEnd, startMsOf, withOutput } from './check.ts';
import { withinMemory } from './memory.ts';
import { createVolumes, prepareService, type TrialParts } from './preparation.ts';

export interface Trial {
  /** Each follows those that it depends on. Several must all be containers. */
  readonly services: readonly TrialService[];
  /** An empty directory, apart from `volumes/NAME/data` for each volume that has data. The others start like new ones. */
  readonly directory: string;
  readonly signal: AbortSignal;
  readonly steadyMs?: number;
  readonly onActivity: (activity: string) => void;
}

/** A service does not work. Any other error means that the trial could not run. */
export class TrialFailure extends Error {}

interface Member extends Omit<TrialService, 'service'> {
  readonly name: string;
  readonly options: IsolateOptions;
  /** What it has in the cluster, and lacks here. */
  readonly lacks: readonly string[];
  isolated?: Isolated | undefined;
}

const pollMs = 500;
const restartMs = 2_000;
const steadyPollMs = 2_000;
/** A step may migrate all the data. */
const stepMs = 30 * 60_000;
/** Of the output in a failure. The result of a task has 2,000 characters. */
const detailCharsMax = 1_500;

/** Isolated services have fixed names. */
const turns = new Turns();

/** Rejects with the reason of the first failure, which has no secrets. Nothing runs any more when it settles. */
export function runTrial(parts: TrialParts, trial: Trial): Promise<void> {
  const reserved = trial.services.reduce((sum, { service }) => sum + service.workload.resources.memory, 0);
  return turns.take(['trial'], () =>
    withinMemory(reserved, (short) => new TrialRun(parts, trial, short).run()),
  );
}

class TrialRun {
  readonly #parts: TrialParts;
  readonly #trial: Trial;
  readonly #failure = new AbortController();
  readonly #signal: AbortSignal;
  readonly #members: Member[] = [];
  /** The names of those that were started, and are not ready yet. */
  readonly #starting = new Set<string>();

  constructor(parts: TrialParts, trial: Trial, short: AbortSignal) {
    this.#parts = parts;
    this.#trial = trial;
    this.#signal = AbortSignal.any([trial.signal, short, this.#failure.signal]);
  }

  async run(): Promise<void> {
    try {
      await this.#prepare(); // T1
      await this.#startAll();
      for (const member of this.#members) await this.#runCommands(member);
      await this.#assertSteady();
      for (const member of this.#members) await this.#assertRuns(member); // T4
    } finally {
      // A container that cannot be removed now is left to the runtime's next cleanup.
      for (const { isolated } of this.#members.toReversed()) await isolated?.stop().catch(() => {});
    }
  }

  async #prepare(): Promise<void> {
    const { services, directory, onActivity } = this.#trial;
    const signal = this.#signal;
    for (const [position, { service, ...rest }] of services.entries()) {
      const { service: name, workload } = service;
      onActivity(`preparing ${name}`);
      const isolated = forIsolation(service, services.length > 1 ? position : undefined);
      const assigned = await prepareService(this.#parts, isolated, signal);
      const ports = Object.fromEntries(workload.ports.map((one, at) => [one.name, trialPortOf(one, at)]));
      const lacks = [workload.mounts && 'its mounts of the node', workload.devices && 'its devices'];
      const options = { assigned, directory, ports, signal };
      this.#members.push({ ...rest, name, options, lacks: lacks.filter((one) => one !== undefined) });
    }
    await createVolumes(
      this.#parts,
      directory,
      this.#members.map(({ options }) => options.assigned),
    );
    signal.throwIfAborted();
  }

  /** T2. The first failure ends the other starts. */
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
    const { name, options } = member;
    const { assigned } = options;
    const beganMs = performance.now();
    this.#signal.throwIfAborted();
    this.#setStarting(name, true);
    for (;;) {
      const isolated = await this.#isolate(member);
      const hadCompany = this.#starting.size > 1;
      const problem = await (member.isStep === true
        ? this.#awaitStep(member, isolated)
        : this.#awaitReady(member, isolated));
      if (problem === undefined) return this.#setStarting(name, false);
      const mayRestart =
        (hadCompany || this.#starting.size > 1) &&
        assigned.workload.restart !== 'never' &&
        performance.now() - beganMs < startMsOf(assigned, isolated) &&
        (await isolated.endOf()) !== undefined;
      if (!mayRestart) throw await this.#errorOf(member, problem);
      await sleep(restartMs, undefined, { signal: this.#signal }); // T3
      await isolated.stop();
    }
  }

  async #isolate(member: Member): Promise<Isolated> {
    const { name, options } = member;
    try {
      member.isolated = await this.#parts.runtimes[options.assigned.workload.runtime].isolate(options);
      return member.isolated;
    } catch (error) {
      throw await this.#errorOf(member, `the service ${name} did not start: ${messageOf(error)}`);
    }
  }

  /** Returns the problem, as does {@link #awaitStep}. A service that starts alone needs only its command. */
  async #awaitReady(member: Member, isolated: Isolated): Promise<string | undefined> {
    if (this.#members.length === 1 && member.commands.length > 0) return undefined;
    const problem = await checkService(isolated, checkedOf(member), undefined);
    return problem === undefined || (await this.#hasCompleted(member)) ? undefined : problem;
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
    for (const command of member.commands) {
      this.#trial.onActivity(`running the test command in ${member.name}`);
      const problem = member.isolated && (await checkService(member.isolated, checkedOf(member), command));
      if (problem !== undefined) throw await this.#errorOf(member, problem);
    }
  }

  /** T4. A single failed check may be due to a busy machine, so it is repeated once. */
  async #assertSteady(): Promise<void> {
    for (const endMs = performance.now() + (this.#trial.steadyMs ?? 0); performance.now() < endMs;) {
      await sleep(steadyPollMs, undefined, { signal: this.#signal });
      for (const member of this.#members) {
        const { isolated } = member;
        await this.#assertRuns(member);
        if (isolated === undefined || (await isolated.endOf()) !== undefined) continue;
        const problem =
          (await checkOnce(isolated, checkedOf(member))) && (await checkOnce(isolated, checkedOf(member)));
        await this.#assertRuns(member);
        if (problem !== undefined) throw await this.#errorOf(member, problem);
      }
    }
  }

  async #assertRuns(member: Member): Promise<void> {
    const end = await member.isolated?.endOf();
    if (end !== undefined && !(await this.#hasCompleted(member)))
      throw await this.#errorOf(member, describeEnd(`the service ${member.name}`, end));
  }

  /** Whether a member of an app has exited as its restart policy allows. */
  async #hasCompleted({ isolated, options }: Member): Promise<boolean> {
    if (this.#members.length === 1 || options.assigned.workload.restart === 'always') return false;
    return (await isolated?.endOf())?.hasSucceeded === true;
  }

  #setStarting(name: string, isStarting: boolean): void {
    if (isStarting) this.#starting.add(name);
    else this.#starting.delete(name);
    const [first] = this.#starting;
    if (first !== undefined) this.#trial.onActivity(`waiting for ${first} in isolation`);
  }

  /** Masks the secrets of all members, since one may print those of another. Then shortens the output. */
  async #errorOf({ name, lacks, options: own }: Member, problem: string): Promise<Error> {
    const { masking } = this.#parts;
    const [first = '', ...lines] = problem.split('\n');
    const summary = await masking.message(first, own.assigned);
    let detail = lines.join('\n');
    for (const { options } of this.#members) detail = await masking.output(detail, options.assigned);
    const shown = detail.length > detailCharsMax ? `...${detail.slice(-detailCharsMax)}` : detail;
    const note = lacks.length === 0 ? '' : `${name} ran without ${lacks.join(' and ')}.`;
    return new TrialFailure([summary, shown, note].filter((line) => line !== '').join('\n'));
  }
}

/** No connection shows whether a UDP port is open. */
const checkedOf = ({ options, udpPorts = [] }: Member): IsolateOptions => ({
  ...options,
  ports: Object.fromEntries(Object.entries(options.ports).filter(([name]) => !udpPorts.includes(name))),
});
