// Stops the containers that an app replaces, and brings them back. The agent removes them once the app has worked
// (agent/runtimes/containers/names.ts).

import { restartTextOf } from '../../../importing/containers/settings.ts';
import { messageOf } from '../../../lib/errors.ts';
import { sleep, until } from '../../../lib/until.ts';
import { type Engine, ignoreMissing } from '../../../platform/engine/engine.ts';
import { containerNamesOf } from './groups.ts';
import { inspect, rejoin, setRestartPolicy, startContainer, stopContainer } from './host/operations.ts';
import type { Original } from './journal.ts';
import type { Subject } from './relations.ts';

/** How long the proxy may take to close the ports of a deleted app. */
const portsFreeMs = 15_000;
/** How long the agent may take to replace the originals. */
const namesMs = 10_000;
const pollMs = 250;

/** In groups, each of which needs only earlier ones. */
function startOrderOf(originals: readonly Original[]): readonly (readonly Original[])[] {
  const waits = (one: Original): boolean => originals.some(({ service }) => one.needs.includes(service));
  const later = originals.filter(waits);
  if (later.length === originals.length) return [originals];
  return [originals.filter((one) => !waits(one)), ...startOrderOf(later)];
}

/**
 * Afterwards, a reboot starts none of them. Returns them with the time of their last start, which a crash may have changed.
 * After an interruption, the agent may be removing them.
 */
export async function retire(engine: Engine, originals: readonly Original[]): Promise<readonly Original[]> {
  for (const { id } of originals)
    await setRestartPolicy(engine, id, { Name: 'no', MaximumRetryCount: 0 }).catch(ignoreMissing);
  for (const group of startOrderOf(originals).toReversed()) {
    // No stop may still be in flight when a failure brings the containers back.
    const results = await Promise.allSettled(
      group.map(({ id }) => stopContainer(engine, id).catch(ignoreMissing)),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }
  return Promise.all(
    originals.map(async (one) => ({
      ...one,
      startedAt: (await inspect(engine, one.id).catch(ignoreMissing))?.State.StartedAt ?? one.startedAt,
    })),
  );
}

/** Waits a while for the app's containers to take the names of the originals. Returns false if the agent uses another engine. */
export async function awaitNames(engine: Engine, subject: Subject): Promise<boolean> {
  const filters = encodeURIComponent(JSON.stringify({ label: [`orion.app=${subject.name}`] }));
  const own = await engine.ask<readonly object[]>({ path: `/containers/json?all=1&filters=${filters}` });
  if (own.length === 0) return false;
  const names = containerNamesOf(subject);
  const areTaken = async (): Promise<boolean> => {
    const holders = await Promise.all(names.map((name) => inspect(engine, name).catch(ignoreMissing)));
    return holders.every((one) => one?.Config.Labels?.['orion.agent'] !== undefined);
  };
  await until(areTaken, { timeoutMs: namesMs, everyMs: pollMs });
  return true;
}

/** Whether the engine still has all of them. */
export const arePresent = async (engine: Engine, originals: readonly Original[]): Promise<boolean> =>
  (await Promise.all(originals.map(({ id }) => inspect(engine, id).catch(ignoreMissing)))).every(Boolean);

/** Returns a line for each container that is not as it was. */
export async function restore(engine: Engine, originals: readonly Original[]): Promise<readonly string[]> {
  const problems: string[] = [];
  for (const original of startOrderOf(originals).flat()) {
    const { id, name, restart, isRunning } = original;
    const report = (error: unknown): void => void problems.push(`${name}: ${messageOf(error)}`);
    await setRestartPolicy(engine, id, restart).catch(report);
    if (isRunning) await startOnceFree(engine, original).catch(report);
  }
  return problems;
}

/** What `restore` does, for a shell. */
export const commandsToRestore = (originals: readonly Original[]): string =>
  startOrderOf(originals)
    .flat()
    .filter(({ isRunning }) => isRunning)
    .flatMap(({ name, restart }) => {
      const policy = restartTextOf(restart);
      return [
        policy === undefined ? [] : `docker update --restart ${policy} ${name}`,
        `docker start ${name}`,
      ].flat();
    })
    .join('; ');

/** The deleted app must have closed its ports, and given back the networks of the project. */
async function startOnceFree(engine: Engine, { id, addressOn = {}, startedAt }: Original): Promise<void> {
  for (const untilMs = performance.now() + portsFreeMs; ; await sleep(pollMs)) {
    try {
      for (const [network, address] of Object.entries(addressOn))
        await rejoin(engine, id, { network, address, startedAt });
      return await startContainer(engine, id);
    } catch (error) {
      if (!/address already in use|network .*not found/.test(messageOf(error)) || performance.now() > untilMs)
        throw error;
    }
  }
}
