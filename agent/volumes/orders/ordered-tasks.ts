// Translates the orders for a group into this node's tasks: stagings, requested copies, verifications and the
// steps of a move. The reconciler passes the result to `Tasks` (tasks.ts), which runs them.

import { isOrionError } from '../../../src/lib/errors.ts';
import { sleep } from '../../../src/lib/until.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';
import type { VolumeLayout } from '../layout.ts';
import type { CopyRequest, Generations } from '../replication/calls.ts';
import type { Work } from '../replication/jobs.ts';
import type { VolumeExtension } from './extension.ts';
import type { Ownership } from './ownership.ts';
import { stage } from './staging.ts';
import type { Task } from './tasks.ts';

/**
 * Waits before a requested copy is tried again, as after the restart of a copier. Short, because services may
 * be stopped.
 */
const retryDelaysMs = [500, 2_000];

export interface TaskContext {
  readonly nodeId: string;
  readonly layout: VolumeLayout;
  readonly ownership: Ownership;
  readonly extensions: readonly VolumeExtension[];
  readonly isUsed: (name: string) => boolean;
  /** Ends the writes through the converted paths of these volumes. */
  readonly seal: (volumes: readonly VolumeId[], signal: AbortSignal) => Promise<void>;
  readonly copy: (request: CopyRequest, work: Work) => Promise<Generations>;
  /** Makes all writes to a synchronous volume durable on its mirror. */
  readonly flush: (volume: VolumeId, signal: AbortSignal) => Promise<void>;
  readonly verify: (volumes: readonly VolumeId[], work: Work) => Promise<void>;
}

export function orderedTasks(group: GroupOrder, context: TaskContext): Task[] {
  const stagings = [
    ...stagingTasks(group, context),
    ...context.extensions.flatMap((extension) => extension.tasks?.(group) ?? []),
  ];
  const { volumes, owner, copyTasks, verifyTasks = [] } = group;
  if (owner !== context.nodeId || volumes.some((volume) => context.ownership.awaitsPromotion(volume)))
    return stagings;
  const copies = copyTasks.map((id): Task => ({
    id,
    volumes,
    run: (work) => copy({ volumes }, work, context),
  }));
  const verifications = verifyTasks.map((id): Task => ({
    id,
    volumes,
    run: (work) => context.verify(volumes, work),
  }));
  return [...stagings, ...copies, ...verifications, ...moveTasks(group, context)];
}

function stagingTasks({ volumes }: GroupOrder, { nodeId, layout, extensions }: TaskContext): Task[] {
  return volumes.flatMap(({ name, uid, epoch, operation }) => {
    if (operation?.source === undefined || operation.to !== nodeId) return [];
    const { id, source } = operation;
    const volume = { name, uid, epoch };
    const run = (work: Work): Promise<void> =>
      stage(layout, extensions, { ...work, volume, source, operation: id });
    return [{ id, step: 'preparing', volumes: [volume], run }];
  });
}

function moveTasks({ volumes }: GroupOrder, context: TaskContext): Task[] {
  const operation = volumes.find((volume) => volume.operation?.kind === 'move')?.operation;
  if (operation === undefined) return [];
  const { id, to, step } = operation;
  const copied = volumes.filter((volume) => volume.operation?.isSwap !== true);
  const send = async (request: CopyRequest, work: Work): Promise<Generations> => {
    for (const volume of volumes.filter((one) => !copied.includes(one)))
      await context.flush(volume, work.signal);
    return copied.length === 0 ? {} : copy(request, work, context);
  };
  // The target reads its copy now, while the services run. A pause that was too long does not matter: the last copy needs none.
  const prepare = (work: Work): Promise<Generations> =>
    send({ volumes, to, verifies: true }, work).catch((error: unknown) => {
      if (isOrionError(error, 'TIMEOUT')) return {};
      throw error;
    });
  if (step === 'preparing') return [{ id, step, volumes, run: prepare }];
  // The orders hold new starts back, so a volume without users stays so.
  if (step === 'stopping' || volumes.some(({ name }) => context.isUsed(name))) return [];
  const run = async (work: Work): Promise<Generations> => {
    await context.seal(volumes, work.signal);
    const generations = await send({ volumes, to, isFinal: true }, work);
    work.signal.throwIfAborted();
    context.ownership.handOver(copied, id, generations);
    return generations;
  };
  return [{ id, step, volumes, run }];
}

async function copy(request: CopyRequest, work: Work, context: TaskContext): Promise<Generations> {
  for (const delayMs of retryDelaysMs) {
    try {
      return await context.copy(request, work);
    } catch (error) {
      if (isOrionError(error, 'TIMEOUT', 'DISK_FULL')) throw error;
      await sleep(delayMs, { signal: work.signal });
    }
  }
  return context.copy(request, work);
}
