// Strict isolation: containers reach each other only as the networks of their Compose files say. Pure.
//
// A *segment* has the containers of an app that are on exactly the same networks, and so have the same rights. Each segment gets a
// bridge, with the default route and the published ports. A node knows a client by that bridge, which no container can forge as it can
// an address. A network that joins several segments of an app becomes a *link*: a further bridge, which leads nowhere else.
// Everything else goes through the proxy, at the addresses of services, where the client's node decides (agent/network/strict/).

import { OrionError } from '../../lib/errors.ts';
import { fnv1a } from '../../lib/fnv.ts';
import { groupBy } from '../../lib/group-by.ts';
import { importLabel } from '../import-label.ts';
import { jobNameOf } from '../jobs/jobs.ts';
import type { Service, ServiceSpec } from '../objects.ts';
import type { Attachment } from './segment-schema.ts';
import { canShare, networkKeyOf, writtenSubnetOf } from './shared-networks.ts';

export const isolationSetting = 'orion-isolation';

/** Set by an import if the file itself says `reachable: networks`, and never stored. */
export const reachableWrittenLabel = 'orion/reachable-written';

export const isStrictText = (text: string | undefined): boolean => text?.trim() === 'strict';

/** `text`: that of the setting. */
export const isStrictAt = (level: number, text: string | undefined): boolean =>
  text === undefined ? level >= 6 : isStrictText(text);

/** Throws INVALID. */
export function checkIsolationSetting(text: string): void {
  if (!isStrictText(text) && text.trim() !== 'off')
    throw new OrionError('INVALID', `The setting ${isolationSetting} is "strict" or "off".`);
}

/** Whether strict isolation limits who reaches it. */
export const isClosed = (spec: ServiceSpec): boolean => spec.reachable === 'networks' && canShare(spec);

/** Its stored spec is from an import by a release that set no `reachable`. */
export const isLeftOpen = ({ metadata, spec }: Service): boolean =>
  canShare(spec) && spec.reachable === undefined && importLabel in metadata.labels;

export type Member = Pick<Service, 'spec'> & Partial<Pick<Service, 'status'>>;

/** Its app is from before level 6. It is closed to other apps, but not divided (F3 of state/apply/former-defaults.ts). */
export const keepsOneNetwork = ({ status }: Member): boolean => status?.formerDefaults?.oneNetwork === true;

/** As it will be once its app has the networks of its file. */
export const withOwnNetworks = (service: Service): Service => ({
  ...service,
  status: { ...service.status, formerDefaults: undefined },
});

/** Whether strict isolation applies to its app, which then needs a node that can enforce it. */
export const asksForIsolation = (member: Member): boolean =>
  canShare(member.spec) &&
  !keepsOneNetwork(member) &&
  (member.spec.reachable !== undefined || member.spec.networks?.some((one) => one.internal) === true);

export const isOnlyInternal = (member: Member): boolean =>
  !keepsOneNetwork(member) && member.spec.networks?.every((one) => one.internal) === true;

export interface Segment extends Attachment {
  readonly members: readonly Service[];
}

/** `members`: the services and jobs of one app. Unless one asks for isolation, they share its usual network. */
export function segmentsOf(members: readonly Service[]): readonly Segment[] {
  const containers = members.filter(({ spec }) => canShare(spec));
  if (containers.length === 0) return [];
  if (!containers.some(asksForIsolation)) return [{ segment: '', links: [], members: containers }];
  const groups = [...groupBy(containers, (one) => networksOf(one, containers).join(' ')).values()];
  const networksOfGroups = groups.map(([first]) =>
    first === undefined ? [] : networksOf(first, containers),
  );
  const isShared = (network: string): boolean =>
    networksOfGroups.filter((networks) => networks.includes(network)).length > 1;
  const written = writtenSubnetsOf(containers);
  // A bridge has one subnet.
  const further = new Set(
    networksOfGroups.flatMap((networks) =>
      networks.filter((one) => written.has(one) && !isShared(one)).slice(1),
    ),
  );
  const isLink = (network: string): boolean => isShared(network) || further.has(network);
  const internal = new Set(
    containers
      .flatMap(({ spec }) => spec.networks ?? [])
      .flatMap((one) => (one.internal ? networkKeyOf(one.name) : [])),
  );
  return groups.map((group, at): Segment => {
    const networks = networksOfGroups[at] ?? [];
    const isInternal = networks.every((network) => internal.has(network));
    return {
      segment: groups.length === 1 && !isInternal ? '' : idOf(`${isInternal} ${networks.join(' ')}`),
      isInternal: isInternal || undefined,
      links: networks.filter(isLink).map(idOf),
      members: group,
    };
  });
}

/** A network of an app in the engine. */
export interface Bridge {
  /** The id of its segment, or `link` and that of its link. */
  readonly part: string;
  /** The network of the file that it stands for. */
  readonly network: string;
  /** What the file says of that. */
  readonly written: { readonly subnet: string; readonly gateway: string } | undefined;
  /** The engine may have a network of that name, too. */
  readonly isShared: boolean;
}

export const linkPrefix = 'link';

/** `members`: as for `segmentsOf`. */
export function bridgesOf(members: readonly Service[], isStrict: boolean): readonly Bridge[] {
  const containers = members.filter(({ spec }) => canShare(spec));
  if (containers.length === 0) return [];
  const segments = isStrict ? segmentsOf(members) : [{ segment: '', links: [], members: containers }];
  const written = writtenSubnetsOf(containers);
  const shared = new Set(
    containers
      .flatMap(({ spec }) => spec.networks ?? [])
      .flatMap(({ name, engine }) => (engine === undefined ? [] : networkKeyOf(name))),
  );
  const bridge = (part: string, network: string): Bridge => ({
    part,
    network,
    written: written.get(network),
    isShared: shared.has(network),
  });
  const bridges = segments.flatMap(({ segment, links, members: own }: Segment) => {
    const networks = [...new Set(own.flatMap((one) => networksOf(one, containers)))].toSorted();
    const unlinked = networks.filter((one) => !links.includes(idOf(one)));
    const main =
      unlinked.find((one) => written.has(one)) ??
      unlinked.find((one) => one === `${own[0]?.spec.app}_default`) ??
      unlinked[0];
    const linked = networks.filter((one) => !unlinked.includes(one));
    return [bridge(segment, main ?? `segment-${segment}`)].concat(
      linked.map((one) => bridge(linkPrefix + idOf(one), one)),
    );
  });
  return [...new Map(bridges.map((one) => [one.part, one])).values()];
}

/** By network. One that the agent creates in the engine gets its subnet there. */
function writtenSubnetsOf(containers: readonly Service[]): ReadonlyMap<string, Bridge['written']> {
  const networks = containers.flatMap(({ spec }) => spec.networks ?? []);
  const created = new Set(networks.flatMap(({ name, engine }) => (engine === 'create' ? name : [])));
  return new Map(
    networks
      .filter(({ name, subnet }) => subnet !== undefined && !created.has(name))
      .map((one) => [networkKeyOf(one.name), writtenSubnetOf(one)]),
  );
}

const isJob = ({ metadata }: Service): boolean => jobNameOf(metadata.name) !== undefined;

/** Sorted. A job names no networks, and is on all those of its app. */
function networksOf(member: Service, app: readonly Service[]): readonly string[] {
  const { spec } = member;
  const specs = isJob(member) ? app.flatMap((one) => (isJob(one) ? [] : one.spec)) : [];
  const names = (specs.length > 0 ? specs : [spec]).flatMap(
    ({ networks }) => networks?.map(({ name }) => networkKeyOf(name)) ?? `${spec.app}_default`,
  );
  return [...new Set(names)].toSorted();
}

const idOf = (text: string): string => fnv1a(text).toString(16).padStart(8, '0');

/** For two segments of one app. */
export const areConnected = (a: Attachment, b: Attachment): boolean =>
  a.segment === b.segment || a.links.some((link) => b.links.includes(link));

/** Whether it differs from the app's usual network, so that turning isolation on or off restarts the container. */
export const isRewired = (attachment: Attachment | undefined): attachment is Attachment =>
  attachment !== undefined && attachment.segment !== '';

/** Begins the warning of a replica whose node has refused its connection to `target`. */
export const refusalPrefixOf = (target: string): string => `its connection to ${target} was refused`;

export const isRefusal = (warning: string): boolean => /its connection to \S+ was refused/.test(warning);
