// Reads and creates the identity of a backup target, which distinguishes the real target from an unmounted
// share or a replaced disk. The identity is the id of an empty restic repository at the target. So it works
// for every kind of target, and a share that hangs blocks restic instead of the agent. That repository has no
// data, so its password is no secret.
//
// Each use of a target reads its identity again. At a path, restic need not decrypt files that are the same as last time.

import { dirname } from 'node:path';
import { z } from 'zod';
import { messageOf } from '../../src/lib/errors.ts';
import { isPath } from '../../src/model/volumes/targets.ts';
import type {
  Repository,
  Sighting,
  SightManner,
  TargetPlace,
} from '../../src/protocol/agent/backup-orders.ts';
import { within } from '../deadline.ts';
import { absentMountPointOf, mountPointOf, ownMountPoints } from '../mounts/mount-points.ts';
import { locate, networkTimeoutMs } from '../paths/locate.ts';
import { readKeyFiles } from './plain-files.ts';
import { openMs, type Restic, ResticFailure, resticFor } from './restic.ts';
import { inResticSlot } from './slots.ts';

const configSchema = z.object({ id: z.string().max(64) });
const timeoutMessage = 'the target did not respond in time';
const decryptedMax = 100;

/** The ids that restic has found, by the content of the files from which it read them. */
const decrypted = new Map<string, string>();

async function readIdentity(restic: Restic, signal: AbortSignal, isTest = false): Promise<string> {
  let text = '';
  await restic(['cat', 'config', '--quiet', '--no-cache', ...(isTest ? [] : ['--no-lock'])], {
    signal,
    failsFast: isTest,
    onLine: (line) => (text += line),
  });
  return configSchema.parse(JSON.parse(text)).id;
}

/** Like {@link readIdentity}, for a repository with the public password. */
async function recognize(restic: Restic, location: string, signal: AbortSignal): Promise<string> {
  const files = await readKeyFiles(location, signal);
  if (files === undefined) return readIdentity(restic, signal);
  const known = decrypted.get(files);
  if (known !== undefined) return known;
  const id = await readIdentity(restic, signal);
  if (decrypted.size >= decryptedMax) decrypted.clear();
  // Otherwise restic may have read those of a disk that was mounted meanwhile.
  if ((await readKeyFiles(location, signal)) === files) decrypted.set(files, id);
  return id;
}

/** Rejects unless this node sees the target that the leader means. `directory`: the agent's. */
export async function verifyTarget(
  directory: string,
  repository: Repository,
  signal: AbortSignal,
): Promise<void> {
  const { target, identity, credentials } = repository;
  if (identity === undefined) return;
  const restic = resticFor(directory, { location: identity.location, credentials });
  const id = await within(signal, openMs, timeoutMessage, (limited) =>
    recognize(restic, identity.location, limited),
  ).catch((cause: unknown) => {
    if (signal.aborted) throw cause;
    const state =
      cause instanceof ResticFailure && cause.kind === 'missing' ? 'is missing' : 'cannot be used';
    throw new Error(`the backup target "${target}" ${state}: ${messageOf(cause)}`, { cause });
  });
  if (id !== identity.id)
    throw new Error(`the backup target "${target}" is missing: ${identity.location} belongs to another one`);
}

/** Reports the identity that this node finds at a target. With `create`, it creates one if there is none. */
export async function probeTarget(
  directory: string,
  place: TargetPlace,
  { create, isAccepted = false, isTest = false, isKnown = false }: SightManner,
  session?: AbortSignal,
): Promise<Sighting> {
  const restic = resticFor(directory, place);
  const read = async (signal: AbortSignal): Promise<string> => {
    try {
      return await (isTest || place.password !== undefined
        ? readIdentity(restic, signal, isTest)
        : recognize(restic, place.location, signal));
    } catch (error) {
      if (!create || !(error instanceof ResticFailure) || !error.mayBeMissing) throw error;
      if (isPath(place.location) && !isAccepted) await assertMeant(dirname(place.location));
      await restic(['init', '--no-cache'], { signal, failsFast: isTest });
      return readIdentity(restic, signal);
    }
  };
  // The end of the session must not interrupt the creation of an identity.
  const look = (): Promise<string> =>
    within(new AbortController().signal, create ? 2 * openMs : openMs, timeoutMessage, read);
  const seen = await inResticSlot('query', { ...(session && { signal: session }) }, look).then(
    (id) => ({ id }),
    (error: unknown) => ({
      error: messageOf(error).slice(0, 1_000),
      ...(error instanceof ResticFailure && {
        mayBeMissing: isKnown ? error.kind === 'missing' : error.mayBeMissing,
      }),
    }),
  );
  if (!isPath(place.location)) return { ...seen, mountDepth: 0 };
  const isBlank = !isKnown && !create && 'mayBeMissing' in seen && seen.mayBeMissing;
  const hasDirectory =
    isBlank && (await locate(dirname(place.location), { timeoutMs: networkTimeoutMs })).kind === 'found';
  return { ...seen, mountDepth: mountDepthOf(place.location), ...(hasDirectory && { hasDirectory }) };
}

/**
 * restic creates whatever is missing of a path. A mistyped one, or one on a disk that is not mounted, would then fill the system disk
 * with backups that are lost with it. So only the last directory may be missing, and only on a share or a disk that is mounted for data.
 */
async function assertMeant(path: string): Promise<void> {
  const options = { timeoutMs: networkTimeoutMs };
  const location = await locate(path, options); // It makes autofs mount a share.
  const absent = absentMountPointOf(location.kind === 'found' ? location.path : path);
  if (absent !== undefined) throw new Error(`${absent} is in /etc/fstab, but is not mounted: mount it`);
  if (location.kind === 'found') return;
  const parent = await locate(dirname(path), options);
  if (parent.kind === 'found' && (parent.isOnNetwork || /^\/(mnt|media)\/./.test(mountPointOf(parent.path))))
    return;
  throw new Error(`${path} does not exist: check the path, mount its disk or share, or create the directory`);
}

/** The number of components of the mount point that contains `path`. It reads nothing below that, which might hang. */
function mountDepthOf(path: string): number {
  try {
    const containing = [...ownMountPoints()].filter((point) => point !== '' && path.startsWith(`${point}/`));
    return Math.max(0, ...containing.map((point) => point.split('/').length - 1));
  } catch {
    return 0; // /proc cannot be read.
  }
}
