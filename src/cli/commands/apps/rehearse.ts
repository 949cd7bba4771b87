// `orion rehearse app/NAME` and `--apps`: rehearses apps one after the other, and shows their progress.

import type { OrionClient } from '../../../client/index.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { appNamesOf } from '../../../model/apps.ts';
import { isOfPreview } from '../../../model/preview-mark.ts';
import type { Rehearsal } from '../../../model/services/rehearsal-schema.ts';
import { rehearsalHead } from '../../../views/apps/rehearsal.ts';
import { printable } from '../../../views/text.ts';
import { appNameIn, readApp } from '../../apps.ts';
import type { Context } from '../../context.ts';
import { exitFailed, exitInterrupted, exitOk } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import { LiveLines } from '../../output/live-lines.ts';

interface RehearsedApp extends Rehearsal {
  readonly app: string;
}

interface RehearseOptions {
  /** As the user wrote it. Undefined: all apps, except previews. */
  readonly named: string | undefined;
  /** Gets each result as soon as it is known. */
  readonly onText: (text: string) => void;
}

export async function rehearseApps(
  { stderr }: Pick<Context, 'stderr'>,
  client: OrionClient,
  { named, onText }: RehearseOptions,
): Promise<{ readonly items: readonly RehearsedApp[]; readonly exitCode: number }> {
  const apps =
    named === undefined
      ? appNamesOf((await client.listAll('services')).items.filter((one) => !isOfPreview(one)))
      : [(await readApp(client, appNameIn(named) ?? named)).name];
  if (apps.length === 0) onText('there are no apps\n');
  const items: RehearsedApp[] = [];
  const lines = new LiveLines(stderr);
  const rehearse = (app: string, signal: AbortSignal): Promise<Rehearsal> =>
    client
      .rehearseApp(app, {
        signal,
        onProgress: (activity) => lines.show([{ key: app, text: `app/${app}: ${printable(activity)}` }]),
        onOutage: ({ message }) => lines.note(`waiting for the cluster: ${message}`),
      })
      .catch((error: unknown) => {
        // An app that needs an admin, or was deleted meanwhile, does not keep the others from their turn.
        if (named !== undefined || !isOrionError(error, 'FORBIDDEN', 'NOT_FOUND')) throw error;
        return { at: new Date().toISOString(), result: 'impossible', message: error.message } as const;
      })
      .finally(() => lines.show([]));
  return interruptible(async ({ signal }) => {
    try {
      for (const app of apps) {
        const item = { app, ...(await rehearse(app, signal)) };
        items.push(item);
        onText(rehearsalText(item));
      }
    } catch (error) {
      if (!signal.aborted) throw error;
      stderr.write('detached; the current rehearsal continues. Its result will be in: orion events\n');
      return { items, exitCode: exitInterrupted };
    }
    const results = new Set(items.map(({ result }) => result));
    const isUntested = results.has('impossible') && !results.has('passed');
    return { items, exitCode: results.has('failed') || isUntested ? exitFailed : exitOk };
  });
}

const rehearsalText = (one: RehearsedApp): string =>
  `app/${one.app}: the rehearsal ${rehearsalHead(one)}: ${one.message.split('\n').map(printable).join('\n  ')}\n`;
