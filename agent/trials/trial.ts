// A trial runs services in isolation on given directories (../runtimes/isolated.ts), and checks them. It knows nothing of where the
// data or the images come from.
//
// T1. It begins with the control: a run (run.ts) of the images that wrote the data. That data looks as after a power cut.
// T2. If there are new images, the control stops as the live app would, and they run on the data that it leaves. Only a failure
//     of that second run is their fault.
// T3. A sidecar that needs the internet (sidecars.ts) is left out, and the control begins again.
// T4. A node runs one trial at a time. A rehearsal gives way to any other.

import type { TrialService } from '../../src/protocol/agent/backup-orders.ts';
import { Turns } from '../turns.ts';
import { SidecarFailure, TrialFailure } from './failure.ts';
import { withinMemory } from './memory.ts';
import type { TrialParts } from './preparation.ts';
import { type Baseline, type RunOptions, TrialRun } from './run.ts';
import { withoutAbsent } from './sidecars.ts';

export interface Trial extends Omit<RunOptions, 'baseline'> {
  /** Each follows those that it depends on. Several must all be containers. */
  readonly services: readonly TrialService[];
}

/** Isolated services have fixed names. */
const turns = new Turns();
/** One for each trial that has not ended. */
const trials = new Set<{ readonly isRehearsal: boolean; readonly displaced: AbortController }>();

/** Returns those that T3 has left out, or rejects with the first failure, which has no secrets. Nothing runs any more by then. */
export async function runTrial(parts: TrialParts, trial: Trial): Promise<readonly string[]> {
  const reserved = trial.services.reduce((sum, { service }) => sum + service.workload.resources.memory, 0);
  const own = { isRehearsal: trial.purpose === 'rehearsal', displaced: new AbortController() };
  trials.add(own);
  if ([...trials].some(({ isRehearsal }) => !isRehearsal))
    for (const { isRehearsal, displaced } of trials)
      if (isRehearsal) displaced.abort(new Error('it gave way to an update or a restore test')); // T4
  try {
    own.displaced.signal.throwIfAborted();
    return await turns.take(['trial'], () =>
      withinMemory(reserved, (short) =>
        runAll(parts, { ...trial, signal: AbortSignal.any([trial.signal, short, own.displaced.signal]) }),
      ),
    );
  } catch (error) {
    own.displaced.signal.throwIfAborted();
    throw error;
  } finally {
    trials.delete(own);
  }
}

async function runAll(parts: TrialParts, trial: Trial): Promise<readonly string[]> {
  const { services, baseline } = await runControl(parts, trial, withoutAbsent(trial.services));
  const leftOut = namesOf(trial.services).filter((name) => !namesOf(services).includes(name));
  if (baseline === undefined) return leftOut;
  const run = new TrialRun(parts, services, { ...trial, baseline });
  try {
    await run.check();
    return leftOut;
  } catch (error) {
    // The real update would kill it, too, but that is no fault of the image.
    const stop = services
      .filter(({ running }) => running?.workload.volumes !== undefined)
      .map(({ service }) => baseline.get(service.service)?.uncleanStop)
      .find((one) => one !== undefined);
    throw stop !== undefined && error instanceof TrialFailure
      ? new Error(`${stop}, and then ${error.message}`)
      : error;
  } finally {
    await run.remove();
  }
}

const namesOf = (services: readonly TrialService[]): string[] =>
  services.map(({ service }) => service.service);

/** Returns the services that have worked and, if new images follow, how they did. */
async function runControl(
  parts: TrialParts,
  trial: Trial,
  services: readonly TrialService[],
): Promise<{ readonly services: readonly TrialService[]; readonly baseline?: Baseline }> {
  const isUpdate = services.some(({ running }) => running !== undefined);
  const run = new TrialRun(parts, services, trial);
  let sidecar: string;
  try {
    await run.check();
    return { services, ...(isUpdate && { baseline: await run.shutDown() }) }; // T2
  } catch (error) {
    if (!(error instanceof SidecarFailure))
      throw isUpdate && error instanceof TrialFailure
        ? new Error(`the running version does not work in isolation: ${error.message}`)
        : error;
    sidecar = error.service;
    await run.shutDown();
  } finally {
    await run.remove();
  }
  const others = services.filter(({ service }) => service.service !== sidecar); // T3
  return runControl(parts, trial, withoutAbsent(others));
}
