// Follows and removes the marks of src/model/services/former-defaults-schema.ts. A file that worked before level 6 still works.
//
// F1. A container that the upgrade has left on its node's network stays there until its program changes, or its file names a network.
// F2. A service that the upgrade has opened stays open until its Compose file says who reaches it, or an edit does.
// F3. An app stays on one network until it gets a revision anyway. It also stays then if its own networks would cut a connection
//     that it names or a published port, or if a node could no longer run it.

import type { ManifestService } from '../../../model/command.ts';
import { jobNameOf, serviceSpecOf } from '../../../model/jobs/jobs.ts';
import { isPortless, onNodeNetwork } from '../../../model/network/client-source.ts';
import { placesNaming } from '../../../model/network/mentions.ts';
import { publishedNumbers, servicePorts } from '../../../model/network/published-ports.ts';
import {
  areConnected,
  isRewired,
  keepsOneNetwork,
  reachableWrittenLabel,
  type Segment,
  segmentsOf,
  withOwnNetworks,
} from '../../../model/network/segments.ts';
import { canShare } from '../../../model/network/shared-networks.ts';
import type { Job, Service, ServiceSpec } from '../../../model/objects.ts';
import { needsFirewall, obstacleToIsolation } from '../../../model/scheduling/isolation.ts';
import { workersOf } from '../../../model/scheduling/witness.ts';
import type { FormerDefaults } from '../../../model/services/former-defaults-schema.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import { hasSameRevision } from './revision.ts';

export function withMark<Row extends Service | Job>(
  row: Row,
  mark: keyof FormerDefaults,
  isSet: boolean,
): Row {
  const { formerDefaults = {} } = row.status;
  if (Object.hasOwn(formerDefaults, mark) === isSet) return row;
  const marks = withField(formerDefaults, mark, isSet || undefined);
  const { formerDefaults: _marks, ...status } = row.status;
  return { ...row, status: Object.keys(marks).length > 0 ? { ...status, formerDefaults: marks } : status };
}

/** Removes the marks that `written` overrules (F1, F2). An edit has the stored values, so it overrules only by changing them. */
export function forgetDefaults(
  overlay: Overlay,
  { name, labels, spec }: ManifestService,
  isEdit: boolean,
): void {
  const service = overlay.get('service', name);
  if (service?.status.formerDefaults === undefined) return;
  const { network } = spec.container ?? {};
  const namesNetwork = isEdit ? network !== service.spec.container?.network : network !== undefined;
  const namesClients = isEdit
    ? spec.reachable !== service.spec.reachable
    : spec.reachable === 'cluster' || Object.hasOwn(labels, reachableWrittenLabel);
  const rest = namesNetwork ? withMark(service, 'hostNetwork', false) : service;
  const after = namesClients ? withMark(rest, 'open', false) : rest;
  if (after !== service) overlay.put('service', after);
}

/** F1, F2. Call it after {@link forgetDefaults}. */
export function keepDefaults(existing: Service | undefined, written: ServiceSpec): ServiceSpec {
  const { hostNetwork, open } = existing?.status.formerDefaults ?? {};
  const spec: ServiceSpec =
    open && written.reachable === 'networks' ? { ...written, reachable: 'cluster' } : written;
  if (existing === undefined || !hostNetwork || !isPortless(spec)) return spec;
  return hasSameRevision(existing.spec, onNodeNetwork(spec)) ? onNodeNetwork(spec) : spec;
}

/** F1. A job has no revisions to return to, so any other spec removes the mark. */
export function keepJobDefaults(overlay: Overlay, name: string, spec: Job['spec']): Job['spec'] {
  const job = overlay.get('job', name);
  if (job?.status.formerDefaults?.hostNetwork !== true) return spec;
  if (isPortless(spec) && hasSameRevision(serviceSpecOf(job.spec), serviceSpecOf(onNodeNetwork(spec))))
    return onNodeNetwork(spec);
  overlay.put('job', withMark(job, 'hostNetwork', false));
  return spec;
}

const servicesOf = (overlay: Overlay, app: string): readonly Service[] =>
  overlay
    .membersOf(app)
    .filter(({ metadata, spec }) => jobNameOf(metadata.name) === undefined && canShare(spec));

export function markOneNetwork(overlay: Overlay, services: readonly Service[], isSet: boolean): void {
  for (const service of services) {
    const marked = withMark(service, 'oneNetwork', isSet);
    if (marked !== service) overlay.put('service', marked);
  }
}

/** F3. Call it after the other writes of an apply. A new service of such an app gets the mark, too. */
export function settleNetworks(overlay: Overlay, written: readonly ManifestService[]): void {
  for (const app of new Set(written.flatMap(({ spec }) => spec.app ?? []))) {
    const services = servicesOf(overlay, app);
    if (!services.some(keepsOneNetwork)) continue;
    const restarts = services.some(
      ({ metadata, status }) => overlay.before('service', metadata.name)?.status.revision !== status.revision,
    );
    markOneNetwork(overlay, services, needsOneNetwork(overlay, app, restarts));
  }
}

/** Whether the app must stay on one network (F3). */
function needsOneNetwork(overlay: Overlay, app: string, mayRestart: boolean): boolean {
  const members = overlay.membersOf(app).map(withOwnNetworks);
  const losesNode = workersOf(overlay.nodes()).some(
    (node) =>
      node.status.runtimes.includes('container') &&
      obstacleToIsolation(node) !== undefined &&
      members.some((member) => needsFirewall(member, node)),
  );
  const segments = segmentsOf(members);
  if (losesNode || !segments.some(isRewired)) return losesNode;
  return !mayRestart || segments.some((segment) => cutsOff(overlay, segment, segments));
}

function cutsOff(overlay: Overlay, segment: Segment, all: readonly Segment[]): boolean {
  const reached = all.filter((other) => areConnected(segment, other)).flatMap(({ members }) => members);
  const candidates = segment.isInternal ? overlay.services() : all.flatMap(({ members }) => members);
  const lost = candidates.filter(
    (one) => !reached.some(({ metadata }) => metadata.name === one.metadata.name),
  );
  return segment.members.some(({ spec }) => {
    const placeOf = placesNaming(spec, (name) => overlay.get('setting', name)?.spec.data);
    const publishes = servicePorts(spec).some((port) => publishedNumbers(port) !== undefined);
    return (segment.isInternal === true && publishes) || lost.some((one) => placeOf(one) !== undefined);
  });
}
