// Images that neither a registry nor the cluster serves. The scheduler does not know of them: a replica fails on a node that lacks one.

import { agentSupports } from '../../../model/capabilities.ts';
import { asService } from '../../../model/jobs/jobs.ts';
import type { Service } from '../../../model/objects.ts';
import type { RevisionPin } from '../../../model/services/image-pin.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { View } from '../../../server/state/view.ts';
import type { SurvivalFacts } from './facts.ts';
import { pending } from './hints.ts';

const pinOf = ({ metadata, status }: Service, view: View): RevisionPin | undefined =>
  view
    .revisionsOf(metadata.name)
    .find((row) => row.serviceUid === metadata.uid && row.revision === status.revision)?.image;

/** For most names, that is known only once a replica has started. */
function localImageOf(member: Service, view: View): string | undefined {
  const { image, dockerfile, container } = member.spec;
  if (image === undefined || (dockerfile ?? member.status.pushedImage) !== undefined) return undefined;
  const isLocal =
    image.startsWith('localhost/') ||
    container?.pull === 'never' ||
    pinOf(member, view)?.digests.length === 0;
  return isLocal ? image : undefined;
}

export function localImagesIn(view: View): readonly string[] {
  const members = [...view.services.values(), ...[...view.table('job').values()].map(asService)];
  return [...new Set(members.flatMap((member) => localImageOf(member, view) ?? []))];
}

/** Why `member` would not find its image on `node`. */
export function imageObstacle(member: Service, node: string, facts: SurvivalFacts): Obstacle | undefined {
  const { view, images } = facts;
  const image = localImageOf(member, view);
  if (image === undefined || (images.get(node)?.has(image) ?? pinOf(member, view)?.nodes[node] !== undefined))
    return undefined;
  if (!images.has(node) && agentSupports(view.nodes.get(node), 'level4'))
    return pending(`${node} has not reported its images yet`);
  return {
    kind: 'no-node',
    message: `the image ${image} is in no registry, and not on ${node}`,
    hint: `run \`orion image push ${image}\` on a machine that has it, then \`orion restart ${member.metadata.name} --pull\``,
  };
}
