// Distinguishes a container that has finished from one that Docker has stopped, as it does with all of them when it is restarted.
// Many servers exit with status 0 on SIGTERM, and `restart: on-failure` must not leave them ended. Podman has no daemon to restart.

import { text } from 'node:stream/consumers';
import { parseJson } from '../../../src/lib/json.ts';
import { type Engine, EngineError } from '../../../src/platform/engine/engine.ts';

/** For a container that has exited. Throws EngineGone. */
export async function wasInterrupted(engine: Engine, container: string): Promise<boolean> {
  try {
    if (await engine.isPodman()) return false;
    const filters = JSON.stringify({ container: [container], event: ['kill', 'die'] });
    const query = new URLSearchParams({ since: '1', until: String(Date.now() / 1_000), filters });
    const lines = (await text(await engine.open({ path: `/events?${query.toString()}` }))).split('\n');
    const actions = new Set(
      lines.map((line) => (parseJson(line) as { Action?: string } | undefined)?.Action),
    );
    // Docker keeps its events in memory, so a restart loses that of the exit.
    return actions.has('kill') || !actions.has('die');
  } catch (error) {
    if (error instanceof EngineError) return false; // A proxy in front of the engine may refuse the request.
    throw error;
  }
}
