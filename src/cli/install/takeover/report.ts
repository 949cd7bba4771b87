// What a takeover says before and after the changes, besides the fate of each volume.

import type { OrionClient } from '../../../client/client.ts';
import { groupBy } from '../../../lib/group-by.ts';
import type { Node } from '../../../model/objects.ts';
import { isWitness } from '../../../model/scheduling/witness.ts';
import type { FailoverTarget } from '../../../model/volumes/status-schema.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { LastState } from '../../../protocol/recovery.ts';
import { listed } from '../../../views/apps/survival.ts';
import { failedOverText } from '../../../views/explain/volume-text.ts';
import { plural } from '../../../views/model/wording.ts';
import { timeText } from '../../../views/time.ts';
import { type Failover, groupNamesOf } from './fail-over.ts';
import { directoryLines } from './preview.ts';
import type { Survey } from './survey.ts';

/** These keep an app down, too. */
const blocking: ReadonlySet<Obstacle['kind']> = new Set(['no-node', 'no-restart']);

export function warnings(
  { found, timeMs, nodes, gaveWayTo }: LastState,
  { lost, otherPeers }: Survey,
): readonly string[] {
  const names = lost.length === 0 ? 'The other voters' : lost.join(', ');
  const lines = [
    `Changes of the cluster after ${timeText(timeMs)} are lost.`,
    `${names}: no response. Make sure that it is off: a machine that is only cut off KEEPS WRITING, and those writes are never merged.`,
    gaveWayTo !== undefined &&
      `${found.id} has given way to ${gaveWayTo.peer}, and has not rejoined. Volumes that have changed their node since then STAY DOWN until you choose their data: see \`orion volume history NAME\`.`,
    (found.impaired || found.differs) &&
      'The data of this peer is damaged: take over on another machine if you can.',
    isWitness(nodes.find(({ metadata }) => metadata.name === found.id)) &&
      `${found.id} is a witness, and has no uploaded files or images: apps that need them must be started again from their files.`,
    otherPeers.length > 0 &&
      `${otherPeers.map(({ id }) => id).join(', ')}: responds, and keeps its apps. Its peer has to join again.`,
  ];
  return lines.filter((line) => typeof line === 'string');
}

export function outcomeText(target: FailoverTarget): string {
  const { copy, mirror } = target;
  if (copy === undefined) return 'starts empty';
  const isLossless = mirror === 'current' || mirror === 'crashed';
  return `${failedOverText(target)}${isLossless ? '' : `, with its data of ${timeText(copy.time)}`}`;
}

/** One line for the volumes that have failed over to each node. */
export const failoverSummary = (done: readonly Failover[]): readonly string[] =>
  [...groupBy(done, ({ target }) => target.node)].map(
    ([node, all]) =>
      `${plural(all.flatMap(({ volume }) => groupNamesOf(volume)).length, 'volume')} failed over to ${node}.`,
  );

/** The apps that stay down, and how the cluster gets its machines back. */
export async function aftermath(client: OrionClient, lost: readonly Node[]): Promise<readonly string[]> {
  const names = lost.map(({ metadata }) => metadata.name);
  const [{ items: services }, apps] = await Promise.all([client.listAll('services'), client.apps()]);
  const misfits = apps.flatMap(({ metadata, status }) =>
    status.losses
      .filter(({ node }) => names.includes(node))
      .flatMap(({ obstacles }) => obstacles.filter(({ kind, isPassing }) => blocking.has(kind) && !isPassing))
      .map(
        ({ message, hint }) =>
          `app/${metadata.name} STAYS DOWN: ${[message, hint].filter(Boolean).join('; ')}`,
      ),
  );
  const step = `To bring back or replace ${listed(names, 'and')}, run the line of \`orion cluster invite\` there.`;
  return [...directoryLines(services, names), ...new Set(misfits), ...(names.length > 0 ? [step] : [])];
}
