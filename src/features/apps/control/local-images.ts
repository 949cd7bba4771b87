// Images that neither a registry nor the cluster serves. The scheduler does not know of them: a replica fails on a node that lacks one.

import { agentSupports } from '../../../model/capabilities.ts';
import type { Service } from '../../../model/objects.ts';
import type { RevisionPin } from '../../../model/services/image-pin.ts';
import { soughtImagesMax } from '../../../protocol/agent/images.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { View } from '../../../server/state/view.ts';
import type { SurvivalFacts } from './facts.ts';
import { pending } from './hints.ts';
import { appOfMember, currentRevisionOf, membersIn, unitOf } from './units.ts';

const pinOf = (member: Service, view: View): RevisionPin | undefined =>
  currentRevisionOf(member, view)?.image;

/** The image of `member` if no registry serves it. For most names, that is known only once a replica has started. */
function localImageOf(member: Service, view: View): string | undefined {
  const { image, dockerfile, container } = member.spec;
  if (image === undefined || (dockerfile ?? member.status.pushedImage) !== undefined) return undefined;
  const isLocal =
    image.startsWith('localhost/') ||
    container?.pull === 'never' ||
    pinOf(member, view)?.digests.length === 0;
  return isLocal ? image : undefined;
}

/** The local images of all apps, or of the units of `app`. */
function localImagesIn(view: View, app: string | undefined): readonly string[] {
  const all = membersIn(view);
  const members =
    app === undefined
      ? all
      : all.flatMap((one) => (appOfMember(one) === app ? unitOf(one, view).members : []));
  return [...new Set(members.flatMap((member) => localImageOf(member, view) ?? []))];
}

export type ImageFinder = (app?: string) => Promise<Pick<SurvivalFacts, 'images' | 'unaskedImages'>>;

/** Asks the nodes for the local images of one app, or of all. Concurrent calls for the same images share their requests. */
export function imageFinder(
  view: View,
  askNode: (node: string, images: string[]) => Promise<{ readonly images: readonly string[] } | undefined>,
): ImageFinder {
  const inFlight = new Map<string, Promise<SurvivalFacts['images']>>();
  const ask = async (sought: string[]): Promise<SurvivalFacts['images']> => {
    const images = new Map<string, ReadonlySet<string>>();
    const nodes = [...view.nodes.values()].filter(
      ({ status }) => sought.length > 0 && status.state !== 'down',
    );
    await Promise.all(
      nodes.map(async ({ metadata: { name } }) => {
        const response = await askNode(name, sought);
        if (response !== undefined) images.set(name, new Set(response.images));
      }),
    );
    return images;
  };
  return async (app) => {
    const needed = localImagesIn(view, app);
    const sought = needed.slice(0, soughtImagesMax);
    const key = sought.join(' ');
    const images = inFlight.get(key) ?? ask(sought).finally(() => inFlight.delete(key));
    inFlight.set(key, images);
    return { images: await images, unaskedImages: new Set(needed.slice(soughtImagesMax)) };
  };
}

/** Why `member` would not find its image on `node`. */
export function imageObstacle(member: Service, node: string, facts: SurvivalFacts): Obstacle | undefined {
  const { view, images } = facts;
  const image = localImageOf(member, view);
  if (image === undefined) return undefined;
  const isUnasked = facts.unaskedImages?.has(image) === true;
  const found = isUnasked ? undefined : images.get(node);
  if (found?.has(image) ?? pinOf(member, view)?.nodes[node] !== undefined) return undefined;
  if (isUnasked) return pending(`only \`orion get app ${appOfMember(member)}\` looks for the image ${image}`);
  if (!images.has(node) && agentSupports(view.nodes.get(node), 'level4'))
    return pending(`${node} has not reported its images yet`);
  return {
    kind: 'no-node',
    message: `the image ${image} is in no registry, and not on ${node}`,
    hint: `run \`orion image push ${image}\` on a machine that has it, then \`orion restart ${member.metadata.name} --pull\``,
  };
}
