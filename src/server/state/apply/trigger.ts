// Starts the runs of queue messages. A message is hidden in the entry that creates its run, so no failure separates the two.

import { present } from '../../../lib/assert.ts';
import { queueLimits } from '../../../lib/limits.ts';
import type { CommandResult } from '../../../model/command.ts';
import { dataText } from '../../../model/jobs/queue-records.ts';
import { hasCapacityForMessage, queuesOf } from '../../../model/jobs/triggers.ts';
import type { Overlay } from '../overlay.ts';
import { deliveryOrder } from '../queues.ts';
import { createRun } from './job-run.ts';
import { receiptOfRun } from './run-message.ts';
import { type CommandOf, stale } from './validate.ts';

export function consumeMessages(overlay: Overlay, { job }: CommandOf<'job.consume'>): CommandResult {
  if (overlay.get('job', job) === undefined) return stale(`job "${job}" is gone`);
  let runs = 0;
  while (runs < queueLimits.runsPerEntryMax && consumeOne(overlay, job)) runs += 1;
  return runs > 0 ? { kind: 'done' } : stale(`job "${job}" has no message, or no room for one`);
}

/** False if no run was created. */
function consumeOne(overlay: Overlay, name: string): boolean {
  const job = present(overlay.get('job', name), 'a new run deletes no job');
  const [row] = queuesOf(job)
    .flatMap((queue) => overlay.queues.first(queue) ?? [])
    .sort(deliveryOrder);
  if (row === undefined || !hasCapacityForMessage(job)) return false;
  const attempts = row.attempts + 1;
  const created = createRun(overlay, name, {
    startedBy: { kind: 'queue', name: row.queue, id: row.id },
    env: { ORION_QUEUE: row.queue, ORION_MESSAGE_ID: row.id, ORION_MESSAGE_ATTEMPT: String(attempts) },
    input: { data: dataText(JSON.parse(row.json)) },
    tasks: 1,
    retries: 0, // the queue retries, so that a failing message does not hold up the others
  });
  if (created.kind !== 'object') return false;
  const status = { state: 'hidden', receipt: receiptOfRun(created.object) } as const;
  overlay.queues.update({ ...row, attempts, retries: job.spec.retries ?? row.retries, status });
  return true;
}
