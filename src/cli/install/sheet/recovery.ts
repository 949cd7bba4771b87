// The part of `orion cluster init --restore SHEET` that follows the start of the restored cluster.
//
// R1. The lost machines are replaced once. With --foreground, the same command also starts the machine ever after, and must then
//     give up neither a node nor the shared address.
// R2. Only volumes that have had no data in the restored cluster are restored, so a repeated command replaces nothing.

import { writeFileSync } from 'node:fs';
import { isOrionError, messageOf, OrionError } from '../../../lib/errors.ts';
import { sleep } from '../../../lib/until.ts';
import type { Volume } from '../../../model/objects.ts';
import { isOfThisSide } from '../../../model/volumes/history.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import { isCache } from '../../../model/volumes/policy.ts';
import { readOr } from '../../../platform/process/proc-files.ts';
import type { Sheet } from '../../../platform/recovery-sheet/sheet.ts';
import { recoverVolumes, type VolumeOutcome } from '../../commands/volumes/lost-volumes.ts';
import { restoredFile } from '../machine.ts';
import { type Site, untilAvailable } from '../set-up.ts';
import { type Heir, reachTargets, replaceLostNodes } from './inheriting.ts';
import { readRows, type Row } from './outcome.ts';

/** How long the table waits for apps, which may have to fetch their images. */
const startMs = 180_000;
/** A new node first reports its engine and its paths, so an app may seem stuck for this long. */
const settleMs = 15_000;
const pollMs = 500;
const replaced = 'replaced\n';

/** The content of `restoredFile`. `time`: of the backup of the state. */
export const originOf = ({ keyId }: Sheet, time = ''): string => `sheet ${keyId}\n${time && `${time}\n`}`;

export const isRecoveredFrom = (directory: string, sheet: Sheet): boolean =>
  readOr(restoredFile(directory)).startsWith(originOf(sheet));

export async function finishRecovery(site: Site, heir: Heir, sheet: Sheet): Promise<readonly Row[]> {
  const { client, node, say } = heir;
  const isReady = async (): Promise<void> => {
    if ((await client.stats()).nodes[node] === undefined) throw new Error('it has not connected');
  };
  await untilAvailable(site, isReady, 'the agent of this machine does not start');
  const origin = readOr(restoredFile(site.directory));
  const [, stateTime = ''] = origin.split('\n');
  if (!origin.endsWith(replaced)) {
    await replaceLostNodes(heir); // R1
    writeFileSync(restoredFile(site.directory), replaced, { flag: 'a', flush: true });
  }
  const outcomes = await restoreVolumes(site, heir, sheet);
  const { items: volumes } = await client.listAll('volumes');
  for (const volume of volumes.filter(({ metadata }) => !outcomes.has(metadata.name)))
    outcomes.set(volume.metadata.name, await earlierOutcome(heir, volume, stateTime));
  const sinceMs = performance.now();
  say('waiting for the apps');
  for (;;) {
    const waitedMs = performance.now() - sinceMs;
    const rows = await readRows(client, outcomes, waitedMs >= settleMs);
    if (rows.every(({ state }) => state !== 'starting') || waitedMs > startMs)
      return [{ what: 'settings and secrets', state: 'back', time: stateTime }, ...rows];
    await pause(site);
  }
}

async function restoreVolumes(site: Site, heir: Heir, sheet: Sheet): Promise<Map<string, VolumeOutcome>> {
  const { client, say } = heir;
  const { clusterId } = await client.cluster();
  const isInherited = (one: Volume): boolean => isUnconfirmed(one, clusterId ?? ''); // R2
  const inherited = async (): Promise<readonly Volume[]> =>
    (await client.listAll('volumes')).items.filter((one) => one.status.phase === 'ready' && isInherited(one));
  // The restore that an interrupted command has begun continues by itself.
  while ((await inherited()).some(({ status }) => status.operation?.kind === 'restore')) await pause(site);
  if ((await inherited()).length === 0) return new Map();
  await reachTargets(heir, sheet.targets);
  // A node that was given up stays listed until its leases have ended.
  while ((await client.listAll('nodes')).items.some(({ status }) => status.removing === true))
    await pause(site);
  const stopping = new AbortController();
  const watch = setInterval(() => site.runner.failure() === undefined || stopping.abort(), pollMs);
  const outcomes = new Map<string, VolumeOutcome>();
  try {
    for await (const outcome of recoverVolumes(client, { say, only: isInherited, signal: stopping.signal })) {
      assertRuns(site);
      outcomes.set(outcome.name, outcome);
    }
    await startCaches(heir, await inherited());
  } catch (error) {
    // A machine that has joined since is down. This one must start anyway (R1).
    if (!isOrionError(error, 'CONFLICT')) throw error;
    say(`warning: ${error.message}`);
  } finally {
    clearInterval(watch);
  }
  return outcomes;
}

/** Of a volume that an interrupted command has restored. `since`: the time of the backup of the state. */
async function earlierOutcome(
  { client }: Heir,
  { metadata: { name }, status }: Volume,
  since: string,
): Promise<VolumeOutcome> {
  const result = status.results?.find(
    ({ kind, error, time }) => kind === 'restore' && error === undefined && time > since,
  );
  if (result === undefined) return { name };
  const { entries } = await client.volume(name).history();
  const backup = entries.find((one) => one.kind === 'backup' && isOfThisSide(one) && one.time < result.time);
  return { name, time: backup?.time };
}

/** A cache follows the restore of its group, unless that has nothing else. */
async function startCaches({ client, say }: Heir, lost: readonly Volume[]): Promise<void> {
  const caches = new Set(lost.filter(isCache).map(({ metadata }) => metadata.name));
  for (const { metadata, status } of lost) {
    const group = [metadata.name, ...(status.groupedWith ?? [])];
    if (!group.every((name) => caches.has(name))) continue;
    for (const name of group) caches.delete(name);
    await client
      .volume(metadata.name)
      .failover()
      .catch((error: unknown) => say(`warning: volume/${metadata.name}: ${messageOf(error)}`));
  }
}

function assertRuns({ runner }: Site): void {
  const failure = runner.failure();
  if (failure !== undefined) throw new OrionError('INTERNAL', `${failure}: the same command continues`);
}

async function pause(site: Site): Promise<void> {
  await sleep(pollMs);
  assertRuns(site);
}
