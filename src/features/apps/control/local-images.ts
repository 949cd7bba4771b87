// Images that neither a registry nor the cluster serves. The scheduler does not know of them: a replica fails on a node that lacks one.

import type { Service } from '../../../model/objects.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import type { RevisionPin } from '../../../model/services/image-pin.ts';
import { registryDigestsOf } from '../../../model/services/same-image.ts';
import { soughtImagesMax } from '../../../protocol/agent/images.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import { exactImageFor } from '../../../server/state/later-images.ts';
import { rowsOf } from '../../../server/state/rows.ts';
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

/** The id and digests of the pinned image of `member`, if it never pulls, and its data may let no other image run in place of that. */
function exactNamesOf(member: Service, view: View): readonly string[] {
  const pin = pinOf(member, view);
  if (pin === undefined || member.spec.container?.pull !== 'never') return [];
  const digests = registryDigestsOf(pin);
  const isExact = digests.length > 0 && exactImageFor(member, rowsOf(view)).needsExactImage === true;
  return isExact ? [pin.id, ...digests] : [];
}

/** The names under which the nodes are asked for the image of `member`. */
function soughtNamesOf(member: Service, view: View): readonly string[] {
  const image = localImageOf(member, view);
  return image === undefined ? [] : [image, ...exactNamesOf(member, view)];
}

/** The local images of all apps, or of the units of `app`. */
function localImagesIn(view: View, app: string | undefined): readonly string[] {
  const all = membersIn(view);
  const members =
    app === undefined
      ? all
      : all.flatMap((one) => (appOfMember(one) === app ? unitOf(one, view).members : []));
  return [...new Set(members.flatMap((member) => soughtNamesOf(member, view)))];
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
    const nodes = workersOf(view.nodes.values()).filter(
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
  const hasRunThere = pinOf(member, view)?.nodes[node] !== undefined;
  const mustBeExact = !hasRunThere;
  const exactNames = mustBeExact ? exactNamesOf(member, view) : [];
  const names = exactNames.length === 0 ? [image] : exactNames;
  const isUnasked = names.some((name) => facts.unaskedImages?.has(name));
  const found = isUnasked ? undefined : images.get(node);
  if (found === undefined ? hasRunThere : names.some((name) => found.has(name))) return undefined;
  if (isUnasked) return pending(`only \`orion get app ${appOfMember(member)}\` looks for the image ${image}`);
  if (!images.has(node)) return pending(`${node} has not reported its images yet`);
  return {
    kind: 'no-node',
    message:
      exactNames.length === 0
        ? `the image ${image} is in no registry, and not on ${node}`
        : `${node} does not have ${exactNames.at(-1)}, and container.pull is never`,
    hint: `run \`orion image push ${image}\` on a machine that has it, then \`orion restart ${member.metadata.name} --pull\``,
  };
}
