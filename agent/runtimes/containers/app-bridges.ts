// Names the networks of an app in the engine, and their bridges. An app has one, unless strict isolation divides it into segments and
// links (src/model/network/segments.ts).

import { hash128 } from '../../../src/lib/hash.ts';
import type { Attachment } from '../../../src/model/network/segment-schema.ts';
import { linkPrefix } from '../../../src/model/network/segments.ts';

/** One network of an app. `part` is empty for its usual one. */
export interface AppNetwork {
  readonly app: string;
  readonly part: string;
}

/** The networks of a container. The first has its default route and its published ports. */
export const networksOf = (app: string, attachment?: Attachment): readonly [AppNetwork, ...AppNetwork[]] => [
  { app, part: attachment?.segment ?? '' },
  ...(attachment?.links ?? []).map((id) => ({ app, part: `${linkPrefix}${id}` })),
];

/** The parts of a container's networks, for its label and its run file. Undefined if it is only on the usual one. */
export const partsOf = (attachment: Attachment | undefined): string | undefined =>
  networksOf('', attachment)
    .map(({ part }) => part)
    .join() || undefined;

export const isLink = ({ part }: AppNetwork): boolean => part.startsWith(linkPrefix);

const idOf = (agentId: string, { app, part }: AppNetwork): string =>
  hash128(`${agentId} ${app}${part && ` ${part}`}`).slice(0, 10);

export const networkNameOf = (agentId: string, network: AppNetwork): string =>
  `orion-${network.app}${isLink(network) ? `.${linkPrefix}` : ''}-${idOf(agentId, network)}`;

/** The name of an interface has at most 15 characters. */
export const bridgeOf = (agentId: string, network: AppNetwork): string => `orion${idOf(agentId, network)}`;

/** For the name of a network in the engine. */
export const isAppNetwork = (name: string): boolean => /^orion-.+-[\da-f]{10}$/.test(name);

/** The name of an app has no dot. */
export const isLinkName = (name: string): boolean => isAppNetwork(name) && name.includes('.');
