// Commits a new epoch: the one step by which a ready volume gets another node or other data (V3 of schema.ts).

import type { Volume } from '../../model/objects.ts';
import type { Origin } from '../../model/volumes/status-schema.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';
import { withResult } from './apply-tasks.ts';

export interface NewEpoch {
  readonly node: string;
  readonly origin: Origin;
  /** Why the operation in progress has failed. Absent: this commit completes it. */
  readonly error?: string;
}

/** Call it for each volume of a group in one command. The volume need not be ready. Its tasks fail, and its operation ends. */
export function commitEpoch(overlay: Overlay, volume: Volume, { node, origin, error }: NewEpoch): void {
  const { time } = overlay;
  const { node: former, epoch, tasks = [], operation, holders = [] } = volume.status;
  let { status } = volume;
  for (const { id, kind } of tasks)
    status = withResult(status, {
      id,
      kind,
      time,
      error: 'the volume got another node or other data meanwhile',
    });
  if (operation !== undefined)
    status = withResult(status, {
      id: operation.id,
      kind: operation.kind,
      time,
      ...(error !== undefined && { error }),
    });
  // The former owner takes the place of a holder that becomes the owner.
  const swapped = holders.flatMap((one) => (one === node ? (former ?? []) : one));
  const originEpoch =
    origin.kind === 'copy' ? origin.generation.epoch : origin.kind === 'directory' ? origin.epoch : 0;
  overlay.put('volume', {
    ...volume,
    status: {
      ...withField(status, 'holders', swapped),
      phase: 'ready',
      node,
      epoch: Math.max(epoch, originEpoch) + 1,
      origin,
    },
  });
}
