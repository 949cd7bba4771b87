// The recent crashes of a replica. They are in its status, so that every leader counts the same.

import type { Cause } from '../metadata.ts';
import type { Assignment } from '../objects.ts';
import { restartedPrefix } from './replica.ts';

type Status = Assignment['status'];

/** This many crashes within this time are a crash loop. */
export const crashLoop = { count: 3, windowMs: 300_000 } as const;

/** Decodes `restartedPrefix`, a reason and a message, which is how an agent reports the failure that made it restart a replica. */
export function restartCauseIn(message = ''): Required<Cause> | undefined {
  if (!message.startsWith(restartedPrefix)) return undefined;
  const [reason = '', ...rest] = message.slice(restartedPrefix.length).split(':');
  return { reason, message: rest.join(':').trimStart() };
}

/**
 * `status.crashes` after a report at `time`. An agent names the cause of a restart only if that was a repeated failure, so any other
 * restart begins a new series.
 */
export function crashesAfter(
  { restarts: before, crashes }: Status,
  { restarts, message }: Pick<Status, 'restarts' | 'message'>,
  time: string,
): Status['crashes'] {
  if (restarts <= before) return crashes;
  const { reason } = restartCauseIn(message) ?? {};
  if (reason === undefined) return [{ at: time }];
  const added = Array.from({ length: Math.min(restarts - before, crashLoop.count) }, () => ({
    at: time,
    reason,
  }));
  return [...(crashes ?? []), ...added].slice(-crashLoop.count);
}
