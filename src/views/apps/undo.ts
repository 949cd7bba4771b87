// The ways to undo a change of an app in both UIs, with or without its data. Either can hurt, so no UI preselects one.

import type { OrionClient } from '../../client/client.ts';
import { writtenDataOf } from '../../model/services/written-data.ts';
import { fetched } from '../live/failure-text.ts';
import type { Write } from '../model/messages.ts';
import { write } from '../model/questions.ts';
import { ageOf } from '../text.ts';
import { timeText } from '../time.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';
import { readUndoObstacle } from './history.ts';
import type { AppSubject } from './subject.ts';
import { keptDataText } from './undo-goal.ts';

export interface UndoWay {
  readonly label: string;
  /** What happens to the data. Undefined for the only way of an app without data. */
  readonly effect: string | undefined;
  readonly write: Write;
}

export interface UndoPlan {
  readonly summary: string | undefined;
  readonly warnings: readonly string[];
  /** Empty if there is nothing to undo. */
  readonly ways: readonly UndoWay[];
}

export const undoPendingText = 'Looking for the earlier version…';

/** Without `wanted`, it undoes the last change. Each way goes to the revision of the plan, whatever has changed since. */
export async function planUndo(
  client: OrionClient,
  { app, volumes, world, nowMs }: AppSubject,
  wanted?: number,
): Promise<UndoPlan> {
  const { name } = app;
  const obstacle = wanted === undefined ? await readUndoObstacle(client, app) : undefined;
  if (obstacle !== undefined) return { summary: obstacle, warnings: [], ways: [] };
  const response = await fetched(client.appUpdates(name).planUndo(wanted));
  const hasData = app.services.some((one) => writtenDataOf(one).length > 0) || volumes.length > 0;
  const versionOnly = (revision: number | undefined): UndoWay => ({
    label: 'Only the version',
    effect: hasData ? keptDataText : undefined,
    write: write(
      `undo ${name}`,
      (own) => own.undoApp(name, { revision, keepData: hasData || undefined }),
      ({ warnings = [] }) => ['returning to its earlier version', ...warnings].join('; '),
    ),
  });
  if ('error' in response) {
    if (!hasData) throw new Error(response.error);
    return { summary: undefined, warnings: [response.error], ways: [versionOnly(wanted)] };
  }
  const { revision, services, time, warnings, volumes: restored } = response.value;
  const names = volumeNamesIn(world);
  const withData = (at: string): UndoWay => ({
    label: 'The version and its data',
    effect: `The app stops, and continues with its data of ${timeText(at)} (${ageOf(at, nowMs)} old). What it has written to ${restored.map((one) => names.of(one)).join(', ')} since then stays only in the timeline.`,
    write: write(
      `undo ${name} with its data`,
      (own) => own.appUpdates(name).undo({ revision }),
      () => 'started',
    ),
  });
  return {
    summary: `This returns ${services.join(', ')} to the version of revision ${revision}.`,
    warnings: warnings.map((text) => names.inText(text)),
    ways: [...(time === undefined ? [] : [withData(time)]), versionOnly(revision)],
  };
}
