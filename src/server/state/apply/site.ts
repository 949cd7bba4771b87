// Keeps the subnets, addresses and time zone that a service has first had (src/model/services/site-schema.ts).

import { isPrivateSubnet } from '../../../model/network/app-ranges.ts';
import { sharedNetworkLimits } from '../../../model/network/shared-network-schema.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import type { SentOrigin } from '../../../model/services/mounted-files-schema.ts';
import { originsOf, withCurrentFiles } from '../../../model/services/mounted-files.ts';
import {
  formerAddressLabel,
  type Origin,
  type Site,
  type SiteReport,
} from '../../../model/services/site-schema.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { currentOf, repeatRevision, reviseValues } from './revision.ts';

type Labels = Readonly<Record<string, string>>;
type Subnets = NonNullable<Site['subnets']>;

/** The oldest are of networks that the service has left. */
const subnetsMax = 2 * sharedNetworkLimits.networksMax;

const isAddress = ([key]: readonly [string, string]): boolean => key.startsWith(formerAddressLabel);

/** Separates the addresses of an adopted container from the labels that are stored. */
export function takeFormerAddresses(labels: Labels): {
  readonly labels: Labels;
  readonly site: Site | undefined;
} {
  const formerAddresses = Object.entries(labels)
    .filter(isAddress)
    .map(([, address]) => address)
    .filter((address) => /^\d+(?:\.\d+){3}$/.test(address));
  return {
    labels: Object.fromEntries(Object.entries(labels).filter((one) => !isAddress(one))),
    site: formerAddresses.length > 0 ? { formerAddresses } : undefined,
  };
}

/**
 * M5 of mounted-files.ts. Call it after the service is applied. Only a new container gets an origin, so a service without a new revision
 * gets no first one. Returns true if it has begun a revision, because the files are now in another place.
 */
export function recordOrigins(
  overlay: Overlay,
  name: string,
  before: Service | undefined,
  sent: readonly SentOrigin[],
): boolean {
  const service = overlay.get('service', name);
  if (service === undefined) return false;
  const { spec, status } = service;
  const own = sent.filter((one) => one.service === name);
  if (own.length === 0) return false;
  const known = originsOf(service, spec);
  // A mount without a new origin keeps its own, and with it the files that have followed.
  const origins = (spec.mountedFiles ?? []).flatMap(({ target, files: { digest } }): readonly Origin[] => {
    const old = known.filter((one) => one.target === target);
    const found = own.find((one) => one.target === target);
    if (found === undefined) return old;
    const { service: _service, ...origin } = { ...found, digest };
    return old.some(({ current: _current, ...one }) => same(one, origin)) ? old : [origin];
  });
  if (same(status.site?.origins, origins)) return false;
  const isRevised = status.revision !== before?.status.revision;
  if (!isRevised && known.length === 0) return false;
  const after = { ...service, status: { ...status, site: { ...status.site, origins } } };
  if (isRevised) overlay.put('service', after);
  else if (same(withCurrentFiles(service, spec), withCurrentFiles(after, spec)))
    repeatRevision(overlay, after);
  else reviseValues(overlay, after, { kept: currentOf(overlay, service)?.kept }); // Other files are a version to undo.
  return !isRevised;
}

export function recordSite(overlay: Overlay, { spec }: Assignment, report: SiteReport): void {
  const service = overlay.get('service', spec.service);
  if (service?.metadata.uid !== spec.serviceUid) return;
  const { site = {} } = service.status;
  const subnets = report.subnets
    .filter(({ subnet }) => isPrivateSubnet(subnet)) // Other nodes will route it to the app.
    .reduce((known, one) => withSubnet(known, one, spec.index), site.subnets ?? []);
  const members = spec.workload.app === undefined ? [service] : overlay.membersOf(spec.workload.app);
  const known = members.find(({ status }) => status.site?.timeZone)?.status.site?.timeZone;
  const isOwnNode = (known?.node ?? spec.node) === spec.node;
  const name = report.timeZone;
  const timeZone = name === undefined ? site.timeZone : isOwnNode ? { name, node: spec.node } : known;
  const after = { ...site, ...(subnets.length > 0 && { subnets }), ...(timeZone && { timeZone }) };
  if (!same(site, after)) overlay.put('service', { ...service, status: { ...service.status, site: after } });
}

/** An agent does not report a subnet that it has used in place of the app's own. */
function withSubnet(
  known: Subnets,
  { address, ...reported }: SiteReport['subnets'][number],
  index: number,
): Subnets {
  const before = known.find(({ network }) => network === reported.network);
  const addresses =
    before?.subnet === reported.subnet && before.gateway === reported.gateway ? before.addresses : {};
  if (addresses[index] !== undefined) return known;
  const others = known.filter((one) => one !== before);
  return [...others, { ...reported, addresses: { ...addresses, [index]: address } }].slice(-subnetsMax);
}
