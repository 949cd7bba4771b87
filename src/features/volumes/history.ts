// Collects the history of a volume on the leader: copies and kept data from the reports of agents, and backups from their target.

import { messageOf } from '../../lib/errors.ts';
import type { Volume } from '../../model/objects.ts';
import { doubtAboutNewest } from '../../model/volumes/backups.ts';
import type { HistoryEntry } from '../../model/volumes/history-schema.ts';
import { doubtAfterLoss } from '../../model/volumes/losses.ts';
import type { DataSource } from '../../model/volumes/status-schema.ts';
import type { MemberSummary } from '../../model/volumes/version-schema.ts';
import type { View } from '../../server/state/view.ts';
import type { Backup, BackupLists } from '../volume-backups/lists.ts';
import { copyIn, type VolumeStates } from './control/states.ts';

/** An entry, with how a node stages it, and the uid of the volume that had this data. */
export type Restorable = HistoryEntry & {
  readonly source: DataSource;
  readonly uid: string;
  /** Of a backup: the node that has listed it. */
  readonly reader?: string;
  /** The id of the record of its version. */
  readonly versionId?: string | undefined;
  /** Of a backup: the summary of that record. */
  readonly summary?: readonly MemberSummary[] | undefined;
};

export interface Backups {
  readonly entries: readonly Restorable[];
  /** Why they could not be listed. */
  readonly error?: string;
  /** Why older ones, at a former target, could not be listed. */
  readonly warning?: string;
  /** Why the newest one is no safe default. */
  readonly doubt?: string | undefined;
}

/** Includes the entries of disconnected nodes, as last reported. Of entries with the same time, the easiest to restore is first. */
export function entriesOnNodes(states: VolumeStates, { metadata, status }: Volume): Restorable[] {
  const { name: volume } = metadata;
  const rank = (node: string): number => (states.current.has(node) ? Number(node !== status.node) : 2);
  const reports = [...states.last].sort(([a], [b]) => rank(a) - rank(b));
  return reports.flatMap(([node, state]) => {
    // By name: after a restore of the cluster, kept data may have an earlier uid.
    const kept = state.kept
      .filter(({ name, uid }) => name === volume && !states.isDeleted(uid))
      .map(({ id, uid, reason, cause, time, path, only, version }): Restorable => {
        const source = { kind: 'kept', volume, id } as const;
        return {
          kind: 'kept',
          id,
          uid,
          reason,
          cause,
          time,
          path,
          only,
          node,
          source,
          versionId: version,
        };
      });
    const copy = copyIn(state, metadata);
    if (copy === undefined) return kept;
    const { time, ...generation } = copy;
    const id = `copy-${node}-${generation.epoch}.${generation.number}`;
    const source = { kind: 'copy', volume, generation } as const;
    const versionId = state.copies.find(({ uid }) => uid === metadata.uid)?.version;
    return kept.concat({ kind: 'copy', id, uid: metadata.uid, time, node, source, versionId });
  });
}

/** At all its targets. A former one that fails must not keep the backups at the others from being restored. */
export async function listBackups(
  backups: Pick<BackupLists, 'existingTargets' | 'list'>,
  volume: Volume,
): Promise<Backups> {
  const targets = backups.existingTargets(volume);
  const lists = await Promise.allSettled(targets.map((target) => backups.list(volume, target)));
  const listed = lists.reduce<readonly Backup[]>(
    (all, one) => (one.status === 'fulfilled' ? merged(all, one.value) : all),
    [],
  );
  const failed = lists.findIndex(({ status }) => status === 'rejected');
  const failure = lists[failed];
  const problem = failure?.status === 'rejected' ? messageOf(failure.reason) : undefined;
  const own = listed.filter(({ isOfOtherSide }) => isOfOtherSide !== true);
  const mayHaveNewest = [volume.spec.backup?.to, volume.status.backup?.target].includes(targets[failed]);
  const entries = listed.map((backup) => entryOf(volume, backup));
  const doubt = doubtAboutNewest(own) ?? doubtAfterLoss(volume, own);
  if (problem === undefined) return { entries, doubt };
  return own.length === 0 || mayHaveNewest
    ? { entries, error: problem }
    : { entries, doubt, warning: problem };
}

/** Newest first. Each list keeps its order, which is that of creation. */
function merged(first: readonly Backup[], second: readonly Backup[]): readonly Backup[] {
  const rest = [...second];
  const all = first.flatMap((one) => {
    const older = rest.findIndex(({ time }) => time <= one.time);
    return [...rest.splice(0, older === -1 ? rest.length : older), one];
  });
  return [...all, ...rest];
}

function entryOf({ metadata }: Volume, backup: Backup): Restorable {
  const { snapshot, uid, time, target, reader, version, summary, isOfOtherSide } = backup;
  return {
    kind: 'backup',
    id: snapshot.slice(0, 8),
    uid,
    time,
    target,
    ...(isOfOtherSide && { isOfOtherSide }),
    source: { kind: 'backup', volume: metadata.name, target, snapshot },
    reader,
    versionId: version,
    summary,
  };
}

export const withoutSource = ({
  source: _source,
  uid: _uid,
  reader: _reader,
  versionId: _versionId,
  summary: _summary,
  ...entry
}: Restorable): HistoryEntry => entry;

/** A warning for each node whose entries may be missing. */
export const silentNodeWarnings = (states: VolumeStates, view: View): readonly string[] =>
  [...view.nodes.values()]
    .filter((node) => !states.current.has(node.metadata.name))
    .map(({ metadata }) => `${metadata.name} is not connected: its entries may be missing or outdated`);
