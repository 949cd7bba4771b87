// The rules of delivery. One entry carries the steps of many clients, and each step succeeds or fails on its own.
//
// M1. A message leaves its queue only when it is deleted. A full queue refuses new messages, and never drops old ones.
// M2. A step that names a receipt or a timer does nothing once that delivery or timer has ended.
// M3. A failed delivery returns the message to its old place, or makes it a dead letter when it has no retries left.
// M4. A repeated push adds nothing, even if a consumer has deleted its message meanwhile: the message leaves a tombstone.

import { present, unreachable } from '../../lib/assert.ts';
import type { ApplyResult } from '../../model/command.ts';
import {
  dataText,
  type MessageRow,
  type MessageStatus,
  type QueueStep,
  receiptOf,
  type StepOutcome,
  timerOf,
} from '../../model/jobs/queue-records.ts';
import { hasCapacityForMessage, queuesOf } from '../../model/jobs/triggers.ts';
import { failed, ready, readyAfter } from '../../server/state/apply/delivery.ts';
import { createRun } from '../../server/state/apply/job-run.ts';
import { receiptOfRun } from '../../server/state/apply/run-message.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { byteLength, deliveryOrder, type QueueSize } from '../../server/state/queues.ts';
import { queueLimits } from './limits.ts';
import type { QueueCommand } from './schema.ts';

type StepOf<Kind extends QueueStep['kind']> = Extract<QueueStep, { kind: Kind }>;
type MessageStep = Exclude<QueueStep, StepOf<'push' | 'take'>>;

export const queueState = {
  appliers: {
    'queue.batch': applyQueueBatch,
    'job.consume': consumeMessages,
  },
  roles: { 'queue.batch': { steps: 'developer' } },
} satisfies FeatureState<QueueCommand>;

function applyQueueBatch(overlay: Overlay, { steps }: CommandOf<'queue.batch'>): ApplyResult {
  return { kind: 'done', outcomes: steps.map((step) => applyStep(overlay, step)) };
}

function applyStep(overlay: Overlay, step: QueueStep): StepOutcome {
  if (step.kind === 'push') return push(overlay, step);
  if (step.kind === 'take') return take(overlay, step);
  const row = overlay.queues.get(step);
  if (row === undefined || !appliesTo(step, row)) return 'skipped';
  const after = changed(overlay, row, step);
  if (after === undefined) overlay.queues.delete(row, overlay.index);
  else overlay.queues.update(after);
  return 'done';
}

function push(overlay: Overlay, { queue, messages }: StepOf<'push'>): StepOutcome {
  const { queues, index, time: createdAt } = overlay;
  const known = messages.map(({ id, json }) => queues.compare({ queue, id }, json));
  if (known.includes('other')) return 'mismatch';
  const added = messages.filter((_, at) => known[at] === 'new');
  if (added.length === 0) return 'done'; // M4
  const bytes = added.reduce((sum, message) => sum + byteLength(message), 0);
  const exceeds = (size: QueueSize, max: QueueSize): boolean =>
    size.messages + added.length > max.messages || size.bytes + bytes > max.bytes;
  if (exceeds(queues.size(queue), queueLimits.queueMax)) return 'queueFull'; // M1
  if (exceeds(queues.totalSize, queueLimits.totalMax)) return 'clusterFull';
  if (queues.size(queue).messages === 0 && queues.queueCount >= queueLimits.queuesMax) return 'clusterFull';
  for (const { delaySeconds, ...message } of added) {
    const status = readyAfter(overlay, delaySeconds);
    queues.add({ ...message, kind: 'Message', queue, index, createdAt, attempts: 0, status });
  }
  return 'done';
}

function take(overlay: Overlay, step: StepOf<'take'>): StepOutcome {
  const { queues } = overlay;
  if (queues.delivered(step.receipt) !== undefined) return 'done';
  const row = queues.first(step.queue);
  if (row === undefined) return 'skipped';
  queues.update({ ...row, attempts: row.attempts + 1, status: hidden(overlay, step) });
  return 'done';
}

/** A step does not apply once the delivery or timer that it names has ended (M2). */
function appliesTo(step: MessageStep, row: MessageRow): boolean {
  if ('receipt' in step) return receiptOf(row) === step.receipt;
  if (step.kind === 'expire') return timerOf(row)?.index === step.started;
  return step.kind === 'delete' || row.status.state === 'dead';
}

/** The message after `step`; undefined if the step deletes it. */
function changed(overlay: Overlay, row: MessageRow, step: MessageStep): MessageRow | undefined {
  switch (step.kind) {
    case 'untake':
      return { ...row, attempts: row.attempts - 1, status: ready };
    case 'extend':
      return { ...row, status: hidden(overlay, step) };
    case 'release':
      return failed(row, step.reason, readyAfter(overlay, step.delaySeconds));
    case 'expire':
      if (row.status.state === 'delayed') return { ...row, status: ready };
      return failed(row, 'the visibility timeout expired');
    case 'requeue':
      return { ...row, attempts: 0, status: ready };
    case 'delete':
    case 'discard':
      return undefined;
    default:
      return unreachable(step);
  }
}

function hidden({ index }: Overlay, { receipt, hideSeconds }: StepOf<'take' | 'extend'>): MessageStatus {
  return { state: 'hidden', receipt, timer: { index, seconds: hideSeconds } };
}

/** A message is hidden in the entry that creates its run, so no failure separates the two. */
function consumeMessages(overlay: Overlay, { job }: CommandOf<'job.consume'>): ApplyResult {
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
