// Reads the backups of a cluster's state from a target, with restic and the recovery key. It writes nothing there.

import { text } from 'node:stream/consumers';
import { z } from 'zod';
import { failureIn } from '../../../agent/volume-backups/failures.ts';
import { OrionError } from '../../lib/errors.ts';
import { repositoryOf } from '../../model/volumes/backups.ts';
import { inOrderOfCreation } from '../../model/volumes/retention.ts';
import { afterTag, sideTag } from '../../model/volumes/sides.ts';
import { withRestCredentials } from '../../model/volumes/target-credentials.ts';
import { identityPassword, identityRepository, parallelReads } from '../../model/volumes/targets.ts';
import { sealedBackupFile, stateRepository, unsealBackup } from '../../platform/pki/sealed-backup.ts';
import type { BoxKeys } from '../../platform/pki/sealing.ts';
import { bulkTool, RunError, streamOutput } from '../../platform/process/run.ts';
import { printable } from '../../views/text.ts';

export interface Target {
  readonly repository: string;
  readonly keys: BoxKeys;
  /** For restic, with the credentials. */
  readonly env: Readonly<Record<string, string | undefined>>;
}

type Repository = Omit<Target, 'keys'> & Readonly<Record<'name' | 'password', string>>;

export interface StoredBackup {
  readonly snapshot: string;
  readonly name: string;
  readonly clusterId: string;
  readonly time: string;
  /** The id of its side's latest takeover, and those of the earlier ones. */
  readonly side: string | undefined;
  readonly after: readonly string[];
}

export const lineOf = ({ snapshot, time, clusterId, name, side }: StoredBackup): string =>
  printable(
    `${snapshot}  ${time}  cluster ${clusterId.slice(0, 8)}  ${name}${side === undefined ? '' : `  after takeover ${side.slice(0, 8)}`}`,
  );

/** Current versions of restic retry an unreachable target for 15 minutes. */
const openMs = 60_000;
/** Each backup is a file of its own, and an append-only target has thousands. */
const listMsPerBackup = 1_000;

/** A side whose backups go on for this much longer than those of the side that took over may be the one that the user has kept. */
const outlivedMs = 2 * 86_400_000;

const listSchema = z
  .array(z.object({ id: z.string(), time: z.string(), tags: z.array(z.string()).nullish() }))
  .nullable();

/** Newest first. */
export async function listBackups(target: Target): Promise<readonly StoredBackup[]> {
  const state = stateAt(target);
  const count = (await text(restic(state, ['list', 'snapshots'], openMs))).split('\n').length;
  const listMs = openMs + count * listMsPerBackup;
  const listed = listSchema.parse(JSON.parse(await text(restic(state, ['snapshots', '--json'], listMs))));
  const backups = (listed ?? []).map(({ id, time, tags }) => {
    const tag = (prefix: string): string =>
      tags?.find((one) => one.startsWith(prefix))?.slice(prefix.length) ?? '';
    return {
      snapshot: id.slice(0, 8),
      name: tag('name:'),
      clusterId: tag('uid:'),
      time: new Date(time).toISOString(),
      side: tag(sideTag) || undefined,
      after: tags?.filter((one) => one.startsWith(afterTag)).map((one) => one.slice(afterTag.length)) ?? [],
      number: Number(tag('number:')) || undefined,
    };
  });
  return inOrderOfCreation(backups, Date.now());
}

/**
 * The newest backup of each cluster that has this recovery key, and of each of its rival sides. A side that a takeover has left behind
 * does not count, even if its backups are later, unless it has outlived the new side. `backups`: newest first.
 */
export function newestBackups<Stored extends StoredBackup>(backups: readonly Stored[]): readonly Stored[] {
  const isLeftBehind = ({ clusterId, side, time }: StoredBackup): boolean =>
    backups.some(
      (one) =>
        one.clusterId === clusterId &&
        (side === undefined ? one.side !== undefined : one.after.includes(side)) &&
        Date.parse(time) - Date.parse(one.time) < outlivedMs,
    );
  const current = backups.filter((one) => !isLeftBehind(one));
  return current.filter(
    (one) => one === current.find(({ clusterId, side }) => clusterId === one.clusterId && side === one.side),
  );
}

export const downloadBackup = (target: Target, { snapshot }: StoredBackup): AsyncIterable<Uint8Array> =>
  unsealBackup(
    target.keys,
    restic(stateAt(target), ['dump', snapshot, `/${sealedBackupFile}`], bulkTool.timeoutMs),
  );

/** Whether a target of orion is at this location, and accepts these credentials. */
export const isTargetAt = (place: Omit<Target, 'keys'>): Promise<boolean> =>
  text(
    restic({ ...place, name: identityRepository, password: identityPassword }, ['cat', 'config'], openMs),
  ).then(
    () => true,
    () => false,
  );

const stateAt = ({ keys, ...place }: Target): Repository => ({
  ...place,
  ...stateRepository(keys.publicKey),
});

async function* restic(
  { repository, name, password, env }: Repository,
  args: readonly string[],
  timeoutMs: number,
): AsyncGenerator<Buffer, void, undefined> {
  const location = repositoryOf({ spec: { repository } }, name);
  const options = ['--quiet', '--no-lock', '--no-cache', ...parallelReads(location)];
  const output = streamOutput(['restic', ...args, ...options], {
    env: {
      ...Object.fromEntries(
        Object.entries(env).filter(([one]) => !/^RESTIC_(PASSWORD|REPOSITORY)/.test(one)),
      ),
      RESTIC_PASSWORD: password,
      RESTIC_REPOSITORY: withRestCredentials(location, env),
    },
    timeoutMs,
  });
  try {
    yield* output;
  } catch (error) {
    if (!(error instanceof RunError)) throw error;
    const { cause, detail } = failureIn(
      error.hasStarted
        ? error.stderr
        : 'restic cannot be started: install it, such as with `apt install restic`',
      [password],
    );
    if (cause === 'missing')
      throw new OrionError(
        'NOT_FOUND',
        `There is no repository at ${location}: check the address, and that the recovery key is of this cluster.`,
      );
    throw new OrionError('CONFLICT', `Cannot read ${location}: ${detail || 'it did not respond in time'}`);
  }
}
