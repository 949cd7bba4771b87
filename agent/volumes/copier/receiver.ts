// The holder's side of one transfer (channel.ts). `receiveGroup` reports to the owner what the holder has of
// each volume, writes the arriving passes to a journal, keeps any generation that they must not destroy, and
// commits. copies.ts calls it as the only writer of these copies.
//
// R1. A whole copy never goes back to an older generation.
// R2. A transfer that changes nothing only updates the time in memory. That is saved every `saveTimeMs`, and
//     an older time is safe.
// R3. No commit destroys a generation that has to be kept (keeper.ts).
// R4. The holder measures the age of a copy by its uptime. Only the date outlasts a restart, so it takes the
//     earlier of both clocks.

import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { isOrionError, OrionError } from '../../../src/lib/errors.ts';
import { compareGenerations } from '../../../src/model/volumes/generations.ts';
import type { Origin } from '../../../src/model/volumes/status-schema.ts';
import { syncDirectory } from '../../file-systems/operations.ts';
import { clockReading } from '../clocks.ts';
import { isDirectory } from '../directories.ts';
import { noteGivenUp } from '../given-up.ts';
import { firstToGiveUp } from '../history/retention.ts';
import { type KeptEntry, keptIn, keptRecordOf } from '../layout.ts';
import { claimedPrecopyOf } from '../precopy.ts';
import type { VersionStore } from '../versions/store.ts';
import type { Access } from './access.ts';
import type { Ancestry } from './ancestry.ts';
import { Backlog } from './backlog.ts';
import { decodeChange } from './changes.ts';
import type { Channel, MessageOf, Offer, Purpose } from './channel.ts';
import type { CopyStore } from './copy-store.ts';
import { readFrames } from './frames.ts';
import { Incoming, type Transfer } from './incoming.ts';
import { summarize } from './index-file.ts';
import type { Commit } from './journal.ts';
import { beingReadError } from './keeper.ts';
import { copierLimits } from './limits.ts';
import { assertDescends } from './lineage.ts';
import { removePrecopy } from './precopying.ts';
import { recheck } from './recheck.ts';
import { copyPaths } from './records.ts';
import { reuseKept } from './reuse.ts';
import { addRolloutEntry } from './rollout-entries.ts';
import { createDataDirectory } from './subvolumes.ts';
import { causeToKeep } from './succession.ts';
import { removeEntry, savedBytesIn } from './thin-data.ts';
import { findDamage } from './verify.ts';
import { Damage } from './work.ts';

/** Callbacks through which a transfer reads the holder's orders, and reports to it. */
export interface HolderHooks {
  readonly termsOf?: (
    uid: string,
  ) => { readonly origin?: Origin | undefined; readonly exclude: readonly string[] } | undefined;
  /** Asks the readers of a copy to release it, and to start again. */
  readonly interruptReaders?: (uid: string) => void;
  /** A copy was read, as the owner has asked. */
  readonly onVerified?: (uid: string, damage: string | undefined) => void;
  readonly versions?: Pick<VersionStore, 'read' | 'add'>;
  readonly ancestry?: Ancestry;
}

export interface ReceiveContext extends Omit<Transfer, 'directory'>, HolderHooks {
  readonly channel: Channel;
  readonly purpose: Purpose | undefined;
  readonly store: CopyStore;
  readonly access: Access;
  /** Throws if the transfer must be refused. */
  readonly admit: () => void;
}

export async function receiveGroup(offers: readonly Offer[], context: ReceiveContext): Promise<void> {
  const { channel, journal, store } = context;
  const uids = offers.map(({ uid }) => uid);
  await store.settle(uids);
  for (const uid of uids) if (store.isBehind(uid) && !context.access.isPinned(uid)) await store.catchUp(uid);
  recheck(store, uids);
  const volumes: Incoming[] = [];
  const verdicts = new Map<string, MessageOf<'base'>['verified']>();
  for (const offer of offers) {
    if (context.purpose === 'verify') verdicts.set(offer.uid, { damage: await verify(offer.uid, context) });
    volumes.push(await prepare(offer, context));
  }
  let current: Incoming | undefined;
  try {
    for (current of volumes) await sendBase(current, verdicts.get(current.offer.uid), context);
    // After the base, from which the owner learns that it must hold the volume back.
    for (const { offer } of volumes) assertDescends(offer, store.generationOf(offer.uid));
    for (;;) {
      const message = await channel.receive('pass', 'commit');
      current = message.kind === 'pass' ? volumes[uids.indexOf(message.uid)] : undefined;
      if (message.kind === 'commit') {
        for (const text of message.versions ?? []) context.versions?.add(text);
        await commitDated(volumes, message, context);
        for (const [position, { digest, ancestors }] of message.volumes.entries())
          context.ancestry?.receive(uids[position] ?? '', ancestors ?? [digest]);
        return await keepAsAsked(offers, message, context);
      }
      if (current === undefined)
        throw new OrionError('MALFORMED', 'changes of a volume that was not offered');
      refuseIfPinned(current, context);
      await current.receivePass((take) => channel.receiveData((body) => take(decodeChange(body))));
    }
  } catch (error) {
    if (error instanceof Damage && current !== undefined) store.markDamaged(current.offer.uid);
    if (isOrionError(error, 'DISK_FULL')) {
      await giveUpReuse(volumes, context);
      await giveUpKept(volumes, context).catch(() => {}); // The next attempt tries again.
    }
    throw error;
  } finally {
    if (!store.owns(journal)) await journal.remove();
  }
}

async function sendBase(
  volume: Incoming,
  verified: MessageOf<'base'>['verified'],
  { channel, store, versions }: ReceiveContext,
): Promise<void> {
  await volume.prepare();
  const { file, digest } = volume.after;
  const generation = store.generationOf(volume.offer.uid);
  const takesMoves = volume.before !== undefined;
  const takesPatches = takesMoves && volume.backlog === undefined;
  const labelled = volume.whole?.version;
  const version = versions?.read(labelled) === undefined ? undefined : labelled;
  await channel.send({ kind: 'base', digest, generation, verified, takesMoves, takesPatches, version });
  if (digest === volume.offer.digest) return;
  for (const body of readFrames(file)) await channel.sendData(body);
  await channel.send({ kind: 'end', digest });
}

/**
 * On a full disk, drops a copy that began as a former directory (reuse.ts) if more than half of it changes: changes take their
 * space twice, and a first copy once. The kept data gets its files back.
 */
async function giveUpReuse(
  volumes: readonly Incoming[],
  { store, access, work }: ReceiveContext,
): Promise<void> {
  for (const {
    offer: { uid },
    before,
    spaceBytes,
  } of volumes) {
    if (before === undefined || store.records.get(uid)?.reused === undefined || access.isPinned(uid))
      continue;
    if (spaceBytes > (await summarize(before.file, work)).sizeBytes / 2) await store.remove(uid);
  }
}

/** Frees space after a transfer has not fit. Precopies go first, since their entries stay whole. */
async function giveUpKept(volumes: readonly Incoming[], context: ReceiveContext): Promise<void> {
  const areas = new Set(volumes.map(({ offer }) => context.store.keptOf(offer.uid)));
  for (const { path } of [...areas].flatMap(keptIn).toReversed())
    if (await removePrecopy(dirname(path))) return;
  await giveUpExpiring(volumes, context);
}

/**
 * A current copy comes before an expiring entry, which grows with each transfer. One goes for each failure, and only if it is as large
 * as the changes that did not fit. None goes for a collapse, after which it may be the last good data.
 */
async function giveUpExpiring(volumes: readonly Incoming[], { store }: ReceiveContext): Promise<void> {
  if (volumes.some(({ offer }) => store.keeper.isRefused(offer.uid))) return;
  const changedBytes = volumes.reduce((sum, { spaceBytes }) => sum + spaceBytes, 0);
  const entry = firstToGiveUp(
    volumes.flatMap(({ offer: { uid } }) =>
      keptIn(store.keptOf(uid)).filter(
        (one) => one.uid === uid && savedBytesOf(one) >= Math.max(1, changedBytes),
      ),
    ),
  );
  if (entry === undefined) return;
  noteGivenUp(store.keptOf(entry.uid), entry);
  await removeEntry(dirname(entry.path), store.shelves.of(entry.uid));
}

const savedBytesOf = ({ path }: KeptEntry): number =>
  savedBytesIn(dirname(path)) + savedBytesIn(claimedPrecopyOf(dirname(path)));

/** Keeps the new generation for a rollout if the owner asks. Thin data needs its files in the copy, so no backlog may remain. */
async function keepAsAsked(
  offers: readonly Offer[],
  { volumes }: MessageOf<'commit'>,
  { store, access, interruptReaders }: ReceiveContext,
): Promise<void> {
  for (const [position, { uid }] of offers.entries()) {
    const keep = volumes[position]?.keep;
    if (keep === undefined) continue;
    while (store.isBehind(uid) && access.isPinned(uid)) {
      interruptReaders?.(uid);
      await access.released(uid);
    }
    await store.catchUp(uid);
    await addRolloutEntry(uid, keep, store);
  }
}

/** Reads a copy, and describes its damage. A damaged copy is marked, so that this transfer or a later one repairs it. */
async function verify(uid: string, { store, work, onVerified }: ReceiveContext): Promise<string | undefined> {
  const { whole, isDamaged = false } = store.records.get(uid) ?? {};
  const { data, index } = copyPaths(store.directoryOf(uid), uid);
  const earlier = isDamaged ? 'it was damaged, and had not been repaired yet' : undefined;
  const damage =
    whole === undefined
      ? earlier
      : await findDamage(data, store.backlogs.get(uid)?.base ?? { ...whole, file: index }, work);
  if (damage !== undefined) store.markDamaged(uid);
  onVerified?.(uid, damage);
  return damage;
}

/** Finds or creates the copy that an offered volume goes to. Throws if that copy cannot take the transfer. */
async function prepare(offer: Offer, context: ReceiveContext): Promise<Incoming> {
  const { store } = context;
  const { name, uid, epoch } = offer;
  const directory = store.directoryOf(uid);
  const { home, data, index } = copyPaths(directory, uid);
  if (!isDirectory(data)) await reuseKept(offer, store, context.work);
  const record = isDirectory(data) ? store.records.get(uid) : undefined;
  if (record?.whole !== undefined && record.epoch > epoch)
    throw new OrionError('CONFLICT', `its copy of ${name} is of the later epoch ${record.epoch}`);
  // With an index, it was whole until its record was lost.
  const hasData = isDirectory(data) && fs.existsSync(index);
  if (record === undefined) store.add({ name, uid, epoch, ...(hasData && { isDamaged: true }) });
  if (record?.reused !== undefined) store.notes.noteUnread(uid);
  await store.keeper.expire(uid);
  if (!isDirectory(data)) {
    await createDataDirectory(data);
    syncDirectory(home);
  }
  const backlog = store.backlogs.get(uid);
  if (store.isBehind(uid) && (backlog === undefined || record?.whole?.key !== offer.key))
    throw beingReadError(name);
  return new Incoming(offer, store.records.get(uid) ?? {}, { ...context, directory }, backlog);
}

/** Throws BUSY for a pinned copy, unless its passes can go to a backlog. */
function refuseIfPinned(
  { offer: { name, uid, key }, whole }: Incoming,
  { access, journal }: ReceiveContext,
): void {
  if (!access.isPinned(uid)) return;
  const hasKept = fs.existsSync(journal.keptDirectory(uid));
  if (access.isPinnedExclusively(uid) || whole?.key !== key || hasKept) throw beingReadError(name);
}

/** Returns the place of the passes in the backlog, which it creates for a pinned copy. Undefined if they are applied now. */
function addToBacklog(volume: Incoming, { store, access }: ReceiveContext): Commit[number]['deferral'] {
  const {
    offer: { uid },
    before,
    whole,
    passes,
    touched,
  } = volume;
  if (volume.backlog === undefined && passes > 0 && access.isPinned(uid) && before && whole) {
    const base = { ...before, time: whole.generation.time, version: whole.version };
    store.backlogs.set(uid, new Backlog(copyPaths(store.directoryOf(uid), uid).backlog, base, touched));
  }
  return store.backlogs.get(uid)?.add(volume);
}

/** Commits the copies with the earlier of the owner's and the holder's date (R4). */
async function commitDated(
  volumes: readonly Incoming[],
  message: MessageOf<'commit'>,
  context: ReceiveContext,
): Promise<void> {
  const { ageMs } = message;
  if (ageMs === undefined) return commit(volumes, message, context);
  const now = clockReading();
  // Clocks that are right still differ a little.
  const latest = new Date(now.wallMs - ageMs + 1_000).toISOString();
  const dated = message.volumes.map((one) =>
    one.generation.time > latest ? { ...one, generation: { ...one.generation, time: latest } } : one,
  );
  await commit(volumes, { ...message, volumes: dated }, context, now.uptimeMs - ageMs);
}

/** Commits and applies the journal. `uptimeMs`: the moment that the data shows, as an uptime of this node. */
async function commit(
  volumes: readonly Incoming[],
  message: MessageOf<'commit'>,
  context: ReceiveContext,
  uptimeMs?: number,
): Promise<void> {
  const { admit, journal, store, work } = context;
  const planned = volumes.map((volume, position) => journalEntryFor(volume, message.volumes[position]));
  const uids = volumes.map(({ offer }) => offer.uid);
  const isSame = ({ whole, hasNewIndex }: Incoming, position: number): boolean => {
    const next = message.volumes[position];
    return (
      !hasNewIndex &&
      whole !== undefined &&
      next !== undefined &&
      whole.version === next.version &&
      compareGenerations(whole.generation, next.generation) === 0
    );
  };
  // Only the time is new, and need not be saved yet (R2).
  if (volumes.every(isSame) && uids.every((uid) => store.savedAgoMs(uid) < copierLimits.saveTimeMs)) {
    admit();
    for (const { record } of planned) store.records.set(record.uid, record);
    store.date(planned, uptimeMs);
    return;
  }
  const directories = uids.map((uid) => store.directoryOf(uid));
  const needsIn = (directory: string): SpaceNeeds =>
    sumSpaceNeeds(volumes.filter((_, at) => directories[at] === directory));
  const followUps: (() => Promise<void>)[] = [];
  for (const [position, volume] of volumes.entries()) {
    const directory = store.directoryOf(volume.offer.uid);
    work.writeTo(directory);
    const hints = { ...message.volumes[position], spaceBytes: needsIn(directory).spaceBytes };
    followUps.push(await keepWhatItReplaces(volume, hints, context));
  }
  await journal.sync(planned);
  for (const directory of new Set(directories)) {
    const { spaceBytes, backlogBytes, newFiles } = needsIn(directory);
    work.writeTo(directory);
    if (spaceBytes > 0) work.requireSpace(spaceBytes + backlogBytes, newFiles);
  }
  admit();
  for (const volume of volumes) if (volume.passes > 0) refuseIfPinned(volume, context);
  store.commit(
    journal,
    volumes.map((volume, at) => Object.assign({ deferral: addToBacklog(volume, context) }, planned[at])),
  );
  store.date(planned, uptimeMs);
  await store.settle(uids, (warning) => work.warn(warning));
  if (uids.some((uid) => store.records.get(uid)?.whole === undefined))
    throw new OrionError(
      'CONFLICT',
      `its copy was damaged, and the next copy repairs it: ${work.warnings.join('; ')}`,
    );
  for (const followUp of followUps) await followUp();
}

type SpaceNeeds = Record<'spaceBytes' | 'backlogBytes' | 'newFiles', number>;

/** Of the volumes on one disk. */
const sumSpaceNeeds = (volumes: readonly Incoming[]): SpaceNeeds => ({
  spaceBytes: volumes.reduce((sum, { spaceBytes }) => sum + spaceBytes, 0),
  backlogBytes: Math.max(...volumes.map(({ backlog }) => backlog?.spaceBytes ?? 0)),
  newFiles: volumes.reduce((sum, { newFiles }) => sum + newFiles, 0),
});

/** Keeps the generations that this transfer must not destroy (R3). Returns what to do after the commit. */
async function keepWhatItReplaces(
  volume: Incoming,
  {
    doubt,
    replacedEpoch,
    ancestors = [],
    spaceBytes,
  }: Partial<MessageOf<'commit'>['volumes'][number]> & { spaceBytes: number },
  { store, access, journal, work, termsOf }: ReceiveContext,
): Promise<() => Promise<void>> {
  const { before, after: next, passes, offer, backlog, touched } = volume;
  const { name, uid, epoch } = offer;
  const { origin, exclude = [] } = termsOf?.(uid) ?? {};
  const generation = store.generationOf(uid);
  const copy = {
    epoch: store.records.get(uid)?.epoch ?? epoch,
    generation,
    // The owner's last generation and its next one count even if it names no ancestors.
    isUnknown: before !== undefined && ![offer.digest, next.digest, ...ancestors].includes(before.digest),
  };
  const cause = causeToKeep(copy, { epoch, origin, doubt, replacedEpoch });
  if (before === undefined || (passes === 0 && cause === undefined && !volume.hasNewIndex))
    return () => Promise.resolve();
  journal.create(uid);
  const time = generation?.time ?? new Date().toISOString();
  const step = {
    name,
    uid,
    current: backlog?.base ?? { ...before, time, version: volume.whole?.version },
    next,
    touched,
    spaceBytes,
    cause,
    exclude,
    deferredFrom: backlog !== undefined || (passes > 0 && access.isPinned(uid)) ? before : undefined,
    isOnlyBase: store.records.get(uid)?.reused !== undefined,
  };
  try {
    return await store.keeper.prepare(step, journal, work);
  } catch (error) {
    if (error instanceof Damage) {
      await store.keeper.forget(uid);
      store.markDamaged(uid);
    }
    // It is no copy of the present data. As an entry of the history, a user can delete it to free space.
    const isOther = cause === 'superseded' || cause === 'replaced';
    if (isOther && isOrionError(error, 'DISK_FULL') && !access.isPinned(uid) && !step.isOnlyBase)
      await store.setAside(keptRecordOf(offer, cause, time));
    throw error;
  }
}

/** Throws unless the owner's commit matches what has arrived, and is no older than the copy (R1). */
function journalEntryFor(
  volume: Incoming,
  next: MessageOf<'commit'>['volumes'][number] | undefined,
): Commit[number] {
  const { name, uid, epoch, key } = volume.offer;
  if (next?.digest !== volume.digest || next.generation.epoch !== epoch)
    throw new OrionError('CONFLICT', `the commit of ${name} does not match what has arrived`);
  if (volume.whole !== undefined && compareGenerations(next.generation, volume.whole.generation) < 0)
    throw new OrionError('CONFLICT', `its copy of ${name} is newer`);
  const { generation, digest, version } = next;
  return {
    record: {
      name,
      uid,
      epoch,
      whole: { generation, digest, key, ...(version !== undefined && { version }) },
    },
    passes: volume.passes,
    isPlain: volume.isPlain,
  };
}
