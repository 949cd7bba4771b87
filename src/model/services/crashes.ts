// The recent crashes of a replica. They are in its status, so that every leader counts the same.

import type { Assignment } from '../objects.ts';
import { restartedPrefix } from './replica.ts';

type Status = Assignment['status'];

/** This many crashes within this time are a crash loop. */
export const crashLoop = { count: 3, windowMs: 300_000 } as const;

/**
 * `status.crashes` after a report at `time`. An agent names the cause of a restart only if that was a repeated failure, so any other
 * restart begins a new series.
 */
export function crashesAfter(
  { restarts: before, crashes }: Status,
  { restarts, message = '' }: Pick<Status, 'restarts' | 'message'>,
  time: string,
): Status['crashes'] {
  if (restarts <= before) return crashes;
  if (!message.startsWith(restartedPrefix)) return [{ at: time }];
  const [reason = ''] = message.slice(restartedPrefix.length).split(':', 1);
  const added = Array.from({ length: Math.min(restarts - before, crashLoop.count) }, () => ({
    at: time,
    reason,
  }));
  return [...(crashes ?? []), ...added].slice(-crashLoop.count);
}
