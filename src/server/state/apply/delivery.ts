// Settles a message delivery. Shared by queue consumers and job runs.

import type { MessageRow, MessageStatus } from '../../../model/jobs/queue-records.ts';
import type { Overlay } from '../overlay.ts';

/** A failed delivery is retried, or becomes a dead letter once it has no retries left. */
export function failed(row: MessageRow, reason: string, retry: MessageStatus = ready): MessageRow {
  return { ...row, reason, status: row.attempts > row.retries ? { state: 'dead' } : retry };
}

export const ready: MessageStatus = { state: 'ready' };

export function readyAfter({ index }: Overlay, seconds: number): MessageStatus {
  return seconds === 0 ? ready : { state: 'delayed', timer: { index, seconds } };
}
