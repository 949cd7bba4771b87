// Settles the message of a run, in the entry that ends the run. Success deletes the message. A run that was killed, cancelled or lost
// returns it at once. After a failure of the program itself, the message is delayed, since the cause may take a while to pass.

import { messageLimits, retryDelaySeconds } from '../../../model/jobs/queue-records.ts';
import type { Run } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';
import { failed, readyAfter } from './delivery.ts';

/** Exit codes above this one denote signals. */
const signalBase = 128;

/**
 * The head of a stack trace, such as `TypeError: …`: the last line of a crash is often a frame, or the
 * runtime's version.
 */
const errorLine = /^[\w.]*(?:error|exception|panic)\b/i;

export const receiptOfRun = ({ metadata }: Pick<Run, 'metadata'>): string => `run/${metadata.uid}`;

export function settleMessage(overlay: Overlay, run: Run): void {
  const row = overlay.queues.delivered(receiptOfRun(run));
  if (row === undefined) return;
  const { state, exitCode = 0, message = state, lastLines = [] } = run.status;
  if (state === 'succeeded') return overlay.queues.delete(row, overlay.index);
  const delaySeconds = state === 'failed' && exitCode <= signalBase ? retryDelaySeconds(row.attempts) : 0;
  // A dead letter outlives its run, so it keeps one line of the output.
  const line = lastLines.findLast((one) => errorLine.test(one)) ?? lastLines.at(-1);
  const reason = [`run ${run.metadata.name}`, message, ...(line === undefined ? [] : [line])]
    .join(': ')
    .slice(0, messageLimits.reasonCharsMax);
  overlay.queues.update(failed(row, reason, readyAfter(overlay, delaySeconds)));
}
