// Distinguishes a container that has finished from one that was stopped from outside: by a user, a restart of Docker, or a shutdown.
// Many servers exit with status 0 on SIGTERM, and `restart: on-failure` must not leave them ended.

import { existsSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { unrefClock } from '../../../src/lib/clock.ts';
import { parseJson } from '../../../src/lib/json.ts';
import { sleep } from '../../../src/lib/until.ts';
import { type Engine, EngineError, isPodmanBefore } from '../../../src/platform/engine/engine.ts';
import { tryRun } from '../../../src/platform/process/run.ts';

/** `podman stop` records its events only after it has noticed the exit. */
const podmanEventsMs = 1_000;
/** The exit after a shorter run is reported at once. Otherwise a program that fails at its start would count as running meanwhile. */
const shortRunMs = 2_000;
const queryMs = 5_000;

interface Inspected {
  /** Docker and older releases of Podman omit `StoppedByUser`. */
  readonly State: {
    readonly StartedAt: string;
    readonly FinishedAt: string;
    readonly StoppedByUser?: boolean;
  };
}

/** For a container that has exited. Throws EngineGone. */
export async function wasInterrupted(engine: Engine, container: string): Promise<boolean> {
  if (await isShuttingDown()) return true;
  try {
    return await ((await engine.isPodman()) ? didPodmanStop : didDockerStop)(engine, container);
  } catch (error) {
    if (error instanceof EngineError) return false; // A proxy in front of the engine may refuse the request.
    throw error;
  }
}

/** Without orion's units, systemd signals containers itself, and their engine records nothing. */
async function isShuttingDown(): Promise<boolean> {
  if (!existsSync('/run/systemd/system')) return false;
  const bounds = { timeoutMs: queryMs, outputBytesMax: 1_024 };
  const { stdout } = await tryRun(['systemctl', 'is-system-running'], bounds);
  return stdout.trim() === 'stopping';
}

async function didDockerStop(engine: Engine, container: string): Promise<boolean> {
  const filters = JSON.stringify({ container: [container], event: ['kill', 'die'] });
  const { State } = await engine.ask<Inspected>({ path: `/containers/${container}/json` });
  const since = String(Date.parse(State.StartedAt) / 1_000); // A kept container has events of earlier runs.
  const actions = await actionsOf(engine, { since, until: String(Date.now() / 1_000), filters });
  // Docker keeps its events in memory, so a restart loses that of the exit.
  return actions.includes('kill') || !actions.includes('die');
}

async function didPodmanStop(engine: Engine, container: string): Promise<boolean> {
  const inspect = (): Promise<Inspected> =>
    engine.ask<Inspected>({ path: `/v4.0.0/libpod/containers/${container}/json` });
  let { State } = await inspect();
  if (Date.parse(State.FinishedAt) - Date.parse(State.StartedAt) >= shortRunMs) {
    await sleep(podmanEventsMs, { clock: unrefClock });
    ({ State } = await inspect());
  }
  if (State.StoppedByUser === true) return true;
  const filters = JSON.stringify({ container: [container] });
  const query = { since: State.StartedAt, stream: 'false', filters };
  const actions = await actionsOf(engine, query).catch((): readonly string[] => []); // Events may be turned off.
  if (actions.includes('stop') || actions.includes('kill')) return true;
  // Podman 4.3 usually records no stop. But every exit is cleaned up once, and `podman stop` cleans up again.
  return isPodmanBefore(await engine.kind(), 4, 4) && actions.filter((one) => one === 'cleanup').length > 1;
}

async function actionsOf(
  engine: Engine,
  query: Readonly<Record<string, string>>,
): Promise<readonly string[]> {
  const path = `/events?${new URLSearchParams(query).toString()}`;
  const lines = (await text(await engine.open({ path, signal: AbortSignal.timeout(queryMs) }))).split('\n');
  return lines.flatMap((line) => (parseJson(line) as { Action?: string } | undefined)?.Action ?? []);
}
