// The second half of a takeover: fails over every group of volumes whose node was given up. It keeps no state of its own, so it
// continues wherever an earlier command has stopped.

import type { OrionClient } from '../../../client/client.ts';
import type { Node, Volume } from '../../../model/objects.ts';
import { isTakenOver } from '../../../model/taken-over.ts';
import { oneVolumePerGroup } from '../../../model/volumes/app-volumes.ts';
import { awaitedReportText, chooseTarget } from '../../../model/volumes/failover-choice.ts';
import type { FailoverTarget } from '../../../model/volumes/status-schema.ts';
import { confirmedFailover } from '../../../views/explain/volume-text.ts';

export interface Failover {
  /** Stands for its group. */
  readonly volume: Volume;
  readonly target: FailoverTarget;
}

export interface Remainder {
  /** The nodes that were given up, and have not returned. */
  readonly lost: readonly Node[];
  readonly failovers: readonly Failover[];
  /** The groups that cannot fail over. Each reason has a hint. */
  readonly blocked: readonly { readonly volume: Volume; readonly reason: string }[];
  /** All of the cluster, unless no node is lost. */
  readonly volumes: readonly Volume[];
}

export const groupNamesOf = ({ metadata, status }: Volume): readonly string[] =>
  [metadata.name, ...(status.groupedWith ?? [])].toSorted();

/** What is left to do. Throws while a node that is not down has yet to report: it may have the newest copy. */
export async function readRemainder(client: OrionClient, self: string): Promise<Remainder> {
  const { items: nodes } = await client.listAll('nodes');
  const lost = nodes.filter(isTakenOver);
  if (lost.length === 0) return { lost, failovers: [], blocked: [], volumes: [] };
  const { nodes: connected } = await client.stats();
  const awaited = nodes.find(
    ({ metadata: { name }, status }) =>
      connected[name] === undefined && (status.state !== 'down' || name === self),
  );
  if (awaited !== undefined) throw new Error(`the agent of ${awaited.metadata.name} has not connected`);
  const { items: volumes } = await client.listAll('volumes');
  const stranded = volumes.filter(
    ({ status }) => status.phase === 'ready' && lost.some(({ metadata }) => metadata.name === status.node),
  );
  const choices = oneVolumePerGroup({ volumes: stranded }).map((volume) => ({
    volume,
    choice: choiceOf(volume),
  }));
  return {
    lost,
    volumes,
    failovers: choices.flatMap(({ volume, choice }) =>
      typeof choice === 'string' ? [] : { volume, target: choice },
    ),
    blocked: choices.flatMap(({ volume, choice }) =>
      typeof choice === 'string' ? { volume, reason: choice } : [],
    ),
  };
}

/** The owner of a synchronous volume needs no fence, since the user has confirmed that it is off. */
function choiceOf({ status: { failover, warnings = [] } }: Volume): FailoverTarget | string {
  const waiting = warnings.find((text) => text.includes(awaitedReportText));
  if (failover === undefined || waiting !== undefined)
    throw new Error(waiting ?? 'the leader has no plan yet');
  const targets = failover.targets.map(({ unfenced: _unfenced, ...target }) => target);
  return chooseTarget({ ...failover, targets });
}

/** Whether the user has already accepted what `failover` loses. `promised`: as in a preview. */
export function isPromised({ volume, target }: Failover, promised: ReadonlyMap<string, string>): boolean {
  const { emptied = [] } = volume.status.failover ?? {};
  const names = groupNamesOf(volume);
  if (emptied.some((name) => promised.get(name) !== '')) return false;
  if (target.copy === undefined || target.mirror === 'current' || target.mirror === 'crashed') return true;
  const [oldest = ''] = names
    .filter((name) => !emptied.includes(name))
    .map((name) => promised.get(name) ?? '')
    .toSorted();
  return oldest !== '' && target.copy.time >= oldest;
}

/** Also resolves if the group has failed over by itself meanwhile. Throws the leader's refusal. */
export async function failOver(client: OrionClient, { volume, target }: Failover): Promise<void> {
  const { name } = volume.metadata;
  const force = volume.status.failover?.targets.some((one) => one.node === target.node && one.unfenced);
  try {
    await client.volume(name).failover({ ...confirmedFailover(target), ...(force === true && { force }) });
  } catch (error) {
    if ((await client.get('volumes', name)).status.epoch === volume.status.epoch) throw error;
  }
}
