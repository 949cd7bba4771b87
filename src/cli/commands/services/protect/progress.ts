// Follows the two long parts of `orion start`: the conversion, and the first copy to another node. Ctrl-C ends only the wait.

import type { Writable } from 'node:stream';
import { passingCodes } from '../../../../client/failures.ts';
import type { OrionClient } from '../../../../client/index.ts';
import { isOrionError, OrionError } from '../../../../lib/errors.ts';
import { sleep } from '../../../../lib/until.ts';
import type { Volume } from '../../../../model/objects.ts';
import type { VolumeResult } from '../../../../model/volumes/status-schema.ts';
import type { AppView } from '../../../../protocol/api/apps.ts';
import { activityText } from '../../../../views/explain/volume-text.ts';
import { VolumeNames } from '../../../../views/volumes/volume-names.ts';
import { interruptible } from '../../../interruptible.ts';
import { isTerminal } from '../../../is-terminal.ts';
import { objectName } from '../../../kinds.ts';
import { type LiveLine, progressSteps } from '../../../output/live-lines.ts';
import type { Terminal } from '../../../output/terminal.ts';

/** How many volumes are followed. That suffices, because all volumes of a conversion finish together. */
const shownMax = 8;
const pollMs = 500;
/** How long the first copy may show no progress before the command stops waiting for it. */
const silenceMs = 90_000;

const lineOf = (volume: Volume, stderr: Writable): LiveLine => {
  const key = objectName('volume', volume.metadata.name);
  const label = isTerminal(stderr) ? new VolumeNames([volume]).inText(key) : key;
  return { key, text: `${label}: ${activityText(volume, progressSteps(stderr))}` };
};

/** False if the user has stopped waiting. Throws CONFLICT if the conversion fails. */
export async function followConversion(
  client: OrionClient,
  { id, volumes }: { readonly id: string; readonly volumes: readonly string[] },
  { context: { stderr }, liveLines }: Terminal,
): Promise<boolean> {
  const lines = liveLines();
  const shown = new Map<string, LiveLine>();
  const onProgress = (volume: Volume): void => {
    const { metadata, status } = volume;
    // A volume that is filled only waits for the others.
    if (status.progress === undefined && status.operation?.step === 'preparing') return;
    lines.show([...shown.set(metadata.name, lineOf(volume, stderr)).values()]);
  };
  const onOutage = ({ message }: Error): void => lines.note(`waiting for the cluster: ${message}`);
  return interruptible(async (stop) => {
    const { signal } = stop;
    const waits = volumes
      .slice(0, shownMax)
      .map((name) => client.volume(name).wait({ id, kind: 'import' }, { onProgress, onOutage, signal }));
    try {
      await Promise.all(waits);
      return true;
    } catch (error) {
      if (signal.aborted) return false;
      const reason = isOrionError(error, 'CONFLICT') ? (error.cause as VolumeResult).error : undefined;
      if (reason === undefined) throw error;
      throw new OrionError(
        'CONFLICT',
        `The data was not converted: ${reason}.\nThe originals are as they were. The same command continues the copy, and \`orion delete volume ${volumes[0]}\` frees the space of its part.`,
      );
    } finally {
      stop.abort();
      lines.show([]);
    }
  });
}

/** Retries during a change of leader, which the load of a large copy can cause. */
export async function readAppStatus(client: OrionClient, name: string): Promise<AppView> {
  for (const untilMs = performance.now() + silenceMs; ; await sleep(pollMs)) {
    try {
      return await client.app(name);
    } catch (error) {
      if (!isOrionError(error, ...passingCodes) || performance.now() > untilMs) throw error;
    }
  }
}

/** Waits until the app has no temporary obstacle. Returns it earlier after Ctrl-C, or after `silenceMs` without progress. */
export function settledApp(
  client: OrionClient,
  name: string,
  { context: { stderr }, liveLines }: Terminal,
): Promise<AppView> {
  const lines = liveLines();
  return interruptible(async ({ signal }) => {
    let [seen, seenMs] = ['', performance.now()];
    for (;;) {
      const app = await readAppStatus(client, name);
      const passing = app.status.obstacles.find(({ isPassing }) => isPassing === true);
      if (passing === undefined || signal.aborted || performance.now() - seenMs > silenceMs) {
        lines.show([]);
        return app;
      }
      const volumes = await Promise.all(
        app.status.volumes.slice(0, 1).map((one) => client.get('volumes', one)),
      );
      const busy = volumes.filter(({ status }) => status.progress !== undefined);
      lines.show(
        busy.length > 0
          ? busy.map((one) => lineOf(one, stderr))
          : [{ key: 'app', text: `waiting: ${passing.message}` }],
      );
      const state = JSON.stringify([passing, busy.map(({ status }) => status.progress)]);
      if (state !== seen) [seen, seenMs] = [state, performance.now()];
      await sleep(pollMs);
    }
  });
}
