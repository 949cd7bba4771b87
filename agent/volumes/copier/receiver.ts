// The holder's side of one transfer, from the owner's hello to the commit.
//
// R1. A whole copy never goes back to an older generation.
// R2. A transfer that changes nothing only updates the time in memory. That is saved every `saveTimeMs`, and an older time is safe.

import { OrionError } from '../../../src/lib/errors.ts';
import { compareGenerations } from '../../../src/model/volumes/generations.ts';
import { isDirectory, removeAll, syncDirectory } from '../directories.ts';
import type { Access } from './access.ts';
import type { MessageOf, Offer } from './channel.ts';
import { Incoming, type Transfer } from './incoming.ts';
import type { Commit } from './journal.ts';
import { copierLimits } from './limits.ts';
import { assertDescends } from './lineage.ts';
import { recheck } from './recheck.ts';
import { filesOf } from './records.ts';
import type { Shelf } from './shelf.ts';
import { createDataDirectory } from './subvolumes.ts';
import { Damage } from './work.ts';

export interface Reception extends Transfer {
  readonly shelf: Shelf;
  readonly access: Access;
  /** Throws if the transfer must be refused. */
  readonly admit: () => void;
}

export async function receiveGroup(offers: readonly Offer[], reception: Reception): Promise<void> {
  const { channel, journal, shelf } = reception;
  const uids = offers.map(({ uid }) => uid);
  await shelf.settle(uids);
  recheck(shelf);
  const volumes: Incoming[] = [];
  for (const offer of offers) volumes.push(await prepare(offer, reception));
  let current: Incoming | undefined;
  try {
    for (current of volumes) await current.sendBase();
    // After the base, from which the owner learns that it must hold the volume back.
    for (const { offer, whole } of volumes) assertDescends(offer, whole?.generation);
    for (;;) {
      const message = await channel.receive('pass', 'commit');
      current = message.kind === 'pass' ? volumes[uids.indexOf(message.uid)] : undefined;
      if (message.kind === 'commit') return await commit(volumes, message, reception);
      if (current === undefined)
        throw new OrionError('MALFORMED', 'changes of a volume that was not offered');
      refuseIfPinned(current, reception);
      await current.receivePass();
    }
  } catch (error) {
    if (error instanceof Damage && current !== undefined) shelf.markDamaged(current.offer.uid);
    throw error;
  } finally {
    if (!shelf.owns(journal)) await removeAll(journal.path);
  }
}

async function prepare(offer: Offer, reception: Reception): Promise<Incoming> {
  const { shelf } = reception;
  const { name, uid, epoch } = offer;
  const { home, data } = filesOf(shelf.directory, uid);
  const record = isDirectory(data) ? shelf.records.get(uid) : undefined;
  if (record?.whole !== undefined && record.epoch > epoch)
    throw new OrionError('CONFLICT', `its copy of ${name} is of the later epoch ${record.epoch}`);
  if (record === undefined) shelf.add({ name, uid, epoch });
  if (!isDirectory(data)) {
    await createDataDirectory(data);
    syncDirectory(home);
  }
  return new Incoming(offer, record?.whole, reception);
}

function refuseIfPinned({ offer }: Incoming, { access }: Reception): void {
  if (access.isPinned(offer.uid))
    throw new OrionError('BUSY', `its copy of ${offer.name} is being read, such as for a backup`);
}

async function commit(
  volumes: readonly Incoming[],
  message: MessageOf<'commit'>,
  reception: Reception,
): Promise<void> {
  const { admit, journal, shelf, work } = reception;
  const planned = volumes.map((volume, position) => commitOf(volume, message.volumes[position]));
  const uids = volumes.map(({ offer }) => offer.uid);
  const isSame = ({ whole, hasNewIndex }: Incoming, position: number): boolean => {
    const next = message.volumes[position];
    return (
      !hasNewIndex &&
      whole !== undefined &&
      next !== undefined &&
      compareGenerations(whole.generation, next.generation) === 0
    );
  };
  if (volumes.every(isSame) && uids.every((uid) => shelf.savedAgoMs(uid) < copierLimits.saveTimeMs)) {
    admit();
    for (const { record } of planned) shelf.records.set(record.uid, record);
    return;
  }
  await journal.sync();
  const total = (field: 'spaceBytes' | 'newFiles'): number =>
    volumes.reduce((sum, volume) => sum + volume[field], 0);
  if (total('spaceBytes') > 0) work.requireSpace(total('spaceBytes'), total('newFiles'));
  admit();
  for (const volume of volumes) if (volume.passes > 0) refuseIfPinned(volume, reception);
  shelf.commit(journal, planned);
  await shelf.settle(uids, (warning) => work.warn(warning));
  if (uids.some((uid) => shelf.records.get(uid)?.whole === undefined))
    throw new OrionError(
      'CONFLICT',
      `its copy was damaged, and the next copy repairs it: ${work.warnings.join('; ')}`,
    );
}

function commitOf(
  volume: Incoming,
  next: MessageOf<'commit'>['volumes'][number] | undefined,
): Commit[number] {
  const { name, uid, epoch, key } = volume.offer;
  if (next?.digest !== volume.digest || next.generation.epoch !== epoch)
    throw new OrionError('CONFLICT', `the commit of ${name} does not match what has arrived`);
  if (volume.whole !== undefined && compareGenerations(next.generation, volume.whole.generation) < 0)
    throw new OrionError('CONFLICT', `its copy of ${name} is newer`);
  return { record: { name, uid, epoch, whole: { ...next, key } }, passes: volume.passes };
}
