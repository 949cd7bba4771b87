// A priority semaphore that bounds the restic processes of a node, each of which needs 50 MiB or more. All
// work with restic runs inside `inResticSlot`.
//
// To avoid deadlocks, work runs one restic at a time, and never waits for a second slot. It starts its
// deadlines and pins data only once it has its slot.

import type { Work } from '../volumes/replication/jobs.ts';

/** The most urgent first. */
const kinds = ['query', 'restore', 'download', 'background'] as const;
type Kind = (typeof kinds)[number];

/**
 * The slots that a kind and all less urgent ones may have together. Background work leaves a slot for
 * restores, and both leave one for queries, which are short.
 */
const slotsMax: Readonly<Record<Kind, number>> = { query: 4, restore: 3, download: 3, background: 2 };
/**
 * A download lasts as long as its client likes, so downloads leave a slot for a restore or for background
 * work.
 */
const downloadsMax = 2;
const minuteMs = 60_000;

const running: Record<Kind, number> = { query: 0, restore: 0, download: 0, background: 0 };
/** In the order of arrival. The limits on calls, requests and volumes bound them. */
const waiting: Readonly<Record<Kind, Set<() => void>>> = {
  query: new Set(),
  restore: new Set(),
  download: new Set(),
  background: new Set(),
};

const hasFreeSlot = (kind: Kind): boolean =>
  (kind !== 'download' || running.download < downloadsMax) &&
  kinds
    .slice(0, kinds.indexOf(kind) + 1)
    .every((one, at) => kinds.slice(at).reduce((sum, other) => sum + running[other], 0) < slotsMax[one]);

/** Runs `work` once a slot is free. Rejects if the signal is aborted before that. */
export async function inResticSlot<Result>(
  kind: Kind,
  waiter: Partial<Work>,
  work: () => Promise<Result>,
): Promise<Result> {
  waiter.signal?.throwIfAborted();
  if (hasFreeSlot(kind)) running[kind] += 1;
  else await waitForSlot(kind, waiter);
  try {
    return await work();
  } finally {
    running[kind] -= 1;
    for (const one of kinds) for (const admit of waiting[one]) if (hasFreeSlot(one)) admit();
  }
}

function waitForSlot(kind: Kind, { signal, onProgress }: Partial<Work>): Promise<void> {
  return new Promise((resolve, reject) => {
    const activity = 'waiting for other backups or restores';
    onProgress?.({ activity });
    let minutes = 0;
    // The leader gives up a restore whose progress stays the same.
    const timer = setInterval(() => {
      minutes += 1;
      onProgress?.({ activity: `${activity} (${minutes} min)` });
    }, minuteMs);
    const leave = (): void => {
      clearInterval(timer);
      waiting[kind].delete(admit);
      signal?.removeEventListener('abort', abort);
    };
    const admit = (): void => {
      leave();
      running[kind] += 1;
      resolve();
    };
    const abort = (): void => {
      leave();
      reject(signal?.reason as Error);
    };
    waiting[kind].add(admit);
    signal?.addEventListener('abort', abort);
  });
}
