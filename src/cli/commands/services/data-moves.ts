// Makes one move of `orion rebalance --with-data`. It ends only when the services are ready and the copies are whole again, so that
// at most one app is interrupted or less protected at a time.

import type { OrionClient } from '../../../client/index.ts';
import type { WaitOptions } from '../../../client/volume.ts';
import { OrionError } from '../../../lib/errors.ts';
import { isLive, isReady, messageOfReplica } from '../../../model/services/replica.ts';
import { hasFailed } from '../../../model/services/rollout.ts';
import { currentMirrorOf } from '../../../model/volumes/mirrors.ts';
import type { DataMove } from '../../../protocol/api/rebalance.ts';
import { namesText } from '../../../views/explain/loss.ts';
import { formatBytes } from '../../../views/text.ts';
import { objectName } from '../../kinds.ts';
import { observe } from '../inspect/observe.ts';

const startMinutesMax = 10;

interface Following extends WaitOptions {
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
}

function textWith(verb: string, { kind, volume, services, from, to }: DataMove): string {
  const company = services.length === 0 ? '' : ` with ${namesText(services)}`;
  const what = kind === 'copy' ? `its copy ${verb}` : `${verb}${company}`;
  return `${objectName('volume', volume)}: ${what} from ${from} to ${to}`;
}

export const dataMoveText = (move: DataMove): string =>
  `${textWith('moves', move)}${move.sendBytes === 0 ? '' : ` (${formatBytes(move.sendBytes)} to send)`}`;

export const dataMovedText = (move: DataMove): string => textWith('moved', move);

/** Throws the reason of the signal if that aborts. */
export async function makeDataMove(client: OrionClient, move: DataMove, following: Following): Promise<void> {
  const volume = client.volume(move.volume);
  if (move.kind === 'copy') {
    await volume.moveCopy(move.from, move.to, following);
    return;
  }
  const { items } = await client.listAll('volumes');
  const moving = items.find(({ status }) => status.operation?.kind === 'move')?.metadata.name;
  if (moving !== undefined)
    throw new OrionError('CONFLICT', `The volume "${moving}" is still moving. Run this again afterwards.`);
  if (items.find(({ metadata }) => metadata.name === move.volume)?.status.node !== move.from)
    throw new OrionError(
      'CONFLICT',
      `The volume "${move.volume}" has left ${move.from}. Run this again for a new plan.`,
    );
  following.signal.throwIfAborted();
  const { status } = await volume.move(move.to, following);
  if (status.holders !== undefined) await volume.copy(following);
  await untilSettled(client, move, following);
}

/** Waits until the services are ready on the new node, and the mirrors of their volumes are current. */
async function untilSettled(
  client: OrionClient,
  { volume, services, to }: DataMove,
  { signal, say }: Following,
): Promise<void> {
  const deadline = AbortSignal.timeout(startMinutesMax * 60_000);
  for await (const objects of observe(client, ['Assignment', 'Volume'], {
    signal: AbortSignal.any([signal, deadline]),
    say,
  })) {
    const replicas = objects
      .of('Assignment')
      .filter((one) => isLive(one) && one.spec.node === to && services.includes(one.spec.service));
    const failed = replicas.find(hasFailed);
    if (failed !== undefined) {
      const { service } = failed.spec;
      throw new OrionError(
        'CONFLICT',
        `${service} does not run on ${to}: ${messageOfReplica(failed)}. See \`orion why ${service}\`.`,
      );
    }
    const isMirrored = objects
      .of('Volume')
      .filter(({ spec, status }) => spec.sync === true && status.usedBy.some((one) => services.includes(one)))
      .every((one) => currentMirrorOf(one) !== undefined);
    if (
      isMirrored &&
      services.every((name) => replicas.some((one) => one.spec.service === name && isReady(one)))
    )
      return;
  }
  if (!deadline.aborted) signal.throwIfAborted();
  throw new OrionError(
    'CONFLICT',
    `The services or the mirror of "${volume}" are not ready after ${startMinutesMax} minutes. See \`orion describe volume ${volume}\`.`,
  );
}
