// A trial runs the services of an app in isolation (../runtimes/isolated.ts) on a copy of its data, and
// checks that they work. Updates, restore tests and rehearsals each prepare a directory with the data, and
// then call `runTrial`.
//
// It begins with the control run (run.ts), which starts the images that wrote the data. To them, the data
// looks as it would after a power cut. A sidecar that needs the internet (sidecars.ts) is left out, and the
// control run begins again.
//
// If there are new images, the control run stops as the live app would, and they start on the data that it
// leaves. Only a failure of that second run is blamed on them.
//
// A node runs one trial at a time. Any other trial preempts a rehearsal.

import type { TrialService } from '../../src/protocol/agent/backup-orders.ts';
import { KeyedQueue } from '../keyed-queue.ts';
import { SidecarFailure, TrialFailure } from './failure.ts';
import { withinMemory } from './memory.ts';
import type { TrialParts } from './preparation.ts';
import { type Baseline, type RunOptions, TrialRun } from './run.ts';
import { withoutAbsentDependencies } from './sidecars.ts';

export interface Trial extends Omit<RunOptions, 'baseline'> {
  /** Each follows those that it depends on. Several must all be containers. */
  readonly services: readonly TrialService[];
}

/** Serializes the trials, because isolated services have fixed names. */
const turns = new KeyedQueue();
/** One for each trial that has not ended. */
const trials = new Set<{ readonly isRehearsal: boolean; readonly preempted: AbortController }>();

/**
 * Resolves with the names of the sidecars that were left out, or rejects with the first failure, whose
 * secrets are masked. All services have stopped by then.
 */
export async function runTrial(parts: TrialParts, trial: Trial): Promise<readonly string[]> {
  const reserved = trial.services.reduce((sum, { service }) => sum + service.workload.resources.memory, 0);
  const own = { isRehearsal: trial.purpose === 'rehearsal', preempted: new AbortController() };
  trials.add(own);
  if ([...trials].some(({ isRehearsal }) => !isRehearsal))
    for (const { isRehearsal, preempted } of trials)
      if (isRehearsal) preempted.abort(new Error('it gave way to an update or a restore test'));
  try {
    own.preempted.signal.throwIfAborted();
    return await turns.take(['trial'], () =>
      withinMemory(reserved, (short) =>
        runAll(parts, { ...trial, signal: AbortSignal.any([trial.signal, short, own.preempted.signal]) }),
      ),
    );
  } catch (error) {
    own.preempted.signal.throwIfAborted();
    throw error;
  } finally {
    trials.delete(own);
  }
}

async function runAll(parts: TrialParts, trial: Trial): Promise<readonly string[]> {
  const { services, baseline } = await runControl(parts, trial, withoutAbsentDependencies(trial.services));
  const leftOut = serviceNames(trial.services).filter((name) => !serviceNames(services).includes(name));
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

const serviceNames = (services: readonly TrialService[]): string[] =>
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
    return { services, ...(isUpdate && { baseline: await run.shutDown() }) };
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
  const others = services.filter(({ service }) => service.service !== sidecar);
  return runControl(parts, trial, withoutAbsentDependencies(others));
}
