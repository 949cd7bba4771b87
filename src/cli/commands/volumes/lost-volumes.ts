// Restores the volumes of which nothing has survived, each with the version that ran on its backup.

import type { OrionClient } from '../../../client/index.ts';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { sleep } from '../../../lib/until.ts';
import type { Volume } from '../../../model/objects.ts';
import { backupTargetsOf } from '../../../model/volumes/backups.ts';
import type { HistoryEntry } from '../../../model/volumes/history-schema.ts';
import { isOfThisSide } from '../../../model/volumes/history.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import { hasOwnBackup, isCache } from '../../../model/volumes/policy.ts';
import { versionChanges, versionWarnings } from '../../../views/explain/history-text.ts';
import { timeText } from '../../../views/time.ts';

/** How long a machine that has just joined may take to report its volumes. */
const reportsMs = 20_000;
const pollMs = 500;

interface Lost {
  readonly volume: Volume;
  readonly backup: HistoryEntry | undefined;
  /** The newest backup, if it is of another side. */
  readonly passedOver: HistoryEntry | undefined;
}

interface Recovering {
  readonly say: (text: string) => void;
  /** Default: all. */
  readonly only?: (volume: Volume) => boolean;
  readonly signal?: AbortSignal;
}

/** Either `error`, or the node that it is on and the time of its backup. */
export interface VolumeOutcome {
  readonly name: string;
  readonly node?: string | undefined;
  readonly time?: string | undefined;
  readonly error?: string;
}

/** Throws CONFLICT if a node stays down. */
export async function* recoverVolumes(
  client: OrionClient,
  options: Recovering,
): AsyncGenerator<VolumeOutcome, void, undefined> {
  const volumes = (await unavailable(client)).filter((one) => options.only?.(one) ?? true);
  const all = volumes.length === 0 ? [] : (await client.listAll('volumes')).items;
  /** Volumes whose data decides the version of their group. */
  const present = new Set(
    all.filter((one) => one.status.lost !== true && !isCache(one)).map(({ metadata }) => metadata.name),
  );
  const failed = new Set<string>();
  for (const { volume, backup, passedOver } of await newestFirst(client, volumes)) {
    const { name } = volume.metadata;
    if (passedOver !== undefined)
      options.say(
        `warning: the newest backup of ${name}, of ${timeText(passedOver.time)}, is by the other side of a takeover: only \`orion volume restore ${name} --at ${passedOver.id}\` restores it`,
      );
    const isFirstOfGroup = volume.status.groupedWith?.some((one) => present.has(one)) !== true;
    const blocker = volume.status.groupedWith?.find((one) => failed.has(one));
    try {
      // Its earlier version would start on the data of the other one, once that is restored.
      if (blocker !== undefined && isFirstOfGroup)
        throw new OrionError('CONFLICT', `${blocker} of its group has to be restored first`);
      const { status } = await restore(client, volume, {
        ...options,
        withVersion: isFirstOfGroup && backup?.version !== undefined,
      });
      present.add(name);
      yield { name, node: status.node, time: backup?.time };
    } catch (error) {
      if (hasOwnBackup(volume) || backup !== undefined) failed.add(name);
      yield { name, error: messageOf(error) };
    }
  }
}

/** Each with its newest backup. The latest data of a group comes first, so that no earlier version starts on it. */
async function newestFirst(client: OrionClient, volumes: readonly Volume[]): Promise<readonly Lost[]> {
  const lost: Lost[] = [];
  for (const volume of volumes) {
    const { metadata, status } = volume;
    const isRestorable = status.lost === true && backupTargetsOf(volume).length > 0;
    const history = isRestorable ? await client.volume(metadata.name).history() : undefined;
    const backups = history?.entries.filter(({ kind }) => kind === 'backup') ?? [];
    const backup = backups.find(isOfThisSide);
    lost.push({ volume, backup, passedOver: backups[0] === backup ? undefined : backups[0] });
  }
  // Of a set, caches come first: the restore of another one would start them empty.
  return lost
    .toSorted((a, b) => Number(isCache(b.volume)) - Number(isCache(a.volume)))
    .toSorted((a, b) => (b.backup?.time ?? '').localeCompare(a.backup?.time ?? ''));
}

async function restore(
  client: OrionClient,
  volume: Volume,
  { say, signal, withVersion }: Recovering & { readonly withVersion: boolean },
): Promise<Volume> {
  const { name } = volume.metadata;
  const { status } = volume;
  if (status.lost !== true)
    throw new OrionError('CONFLICT', status.warnings?.[0] ?? 'not all nodes have reported; try again');
  if (backupTargetsOf(volume).length === 0) throw new OrionError('NOT_FOUND', 'it has no backup target');
  const onStart = (entry: HistoryEntry): void => {
    const unknown = entry.version === undefined ? ', version unknown' : '';
    say(`restoring ${name} from its backup of ${timeText(entry.time)}${unknown}`);
    for (const change of withVersion ? versionChanges(entry) : []) say(`restoring the version: ${change}`);
    for (const warning of versionWarnings(entry, withVersion)) say(`warning: ${warning}`);
  };
  // Without `withVersion`, other data of its group has decided the version.
  return client
    .volume(name)
    .restore({ ...(withVersion ? { withVersion } : { keepVersion: true }), onStart, signal });
}

/** Waits for the leader to find out which volumes have survived. Throws CONFLICT if a node stays down. */
async function unavailable(client: OrionClient): Promise<readonly Volume[]> {
  const { clusterId } = await client.cluster();
  const deadlineMs = performance.now() + reportsMs;
  for (;;) {
    const { items: nodes } = await client.listAll('nodes');
    const down = nodes.filter(({ status }) => status.state === 'down').map(({ metadata }) => metadata.name);
    const volumes = (await client.listAll('volumes')).items.filter(
      (one) =>
        one.status.outage !== undefined ||
        (one.status.phase === 'ready' && isUnconfirmed(one, clusterId ?? '')),
    );
    if (volumes.every(({ status }) => status.lost === true && down.length === 0)) return volumes;
    if (performance.now() > deadlineMs) {
      if (down.length === 0) return volumes;
      const hint = 'join each again, or give it up with `orion node remove NAME --force`';
      throw new OrionError(
        'CONFLICT',
        `nodes that are down may have newer data (${down.join(', ')}): ${hint}`,
      );
    }
    await sleep(pollMs);
  }
}
