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
import { canShare, networkKeyOf } from './shared-networks.ts';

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
  const isLink = (network: string): boolean =>
    networksOfGroups.filter((networks) => networks.includes(network)).length > 1;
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
