// Shows the progress and the result of an update, or of an undo with data.

import type { AppUpdatesClient } from '../../../client/updates.ts';
import type { UpdateResult } from '../../../model/services/update-schema.ts';
import { updateActivity } from '../../../model/services/updates.ts';
import { printable } from '../../../views/text.ts';
import type { Context } from '../../context.ts';
import { exitFailed, exitInterrupted, exitOk } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import type { LiveLines } from '../../output/live-lines.ts';

interface Followed {
  readonly exitCode: number;
  /** Undefined after Ctrl-C, which ends only the wait. */
  readonly result: UpdateResult | undefined;
  /** For standard output. A failure has gone to standard error instead. */
  readonly line: string;
}

export async function followUpdate(
  { stderr }: Pick<Context, 'stderr'>,
  updates: AppUpdatesClient,
  { app, id }: Readonly<Record<'app' | 'id', string>>,
  lines: LiveLines,
): Promise<Followed> {
  const result = await interruptible(({ signal }) =>
    updates
      .wait(id, {
        signal,
        onProgress: (run) => lines.show([{ key: app, text: `app/${app}: ${updateActivity(run)}` }]),
        onOutage: ({ message }) => lines.note(`waiting for the cluster: ${message}`),
      })
      .catch((error: unknown) => {
        if (!signal.aborted) throw error;
        return undefined;
      })
      .finally(() => lines.show([])),
  );
  if (result === undefined) {
    stderr.write('detached; the work continues. Its result will be in: orion events\n');
    return { exitCode: exitInterrupted, result, line: '' };
  }
  const text = `app/${app}: ${result.message.split('\n').map(printable).join('\n  ')}\n`;
  if (result.outcome === 'updated' || result.outcome === 'undone')
    return { exitCode: exitOk, result, line: text };
  stderr.write(`error: ${text}`);
  return { exitCode: exitFailed, result, line: '' };
}
