// Sends agents the segments of their replicas under strict isolation (src/model/network/segments.ts).

import {
  asksForIsolation,
  isolationSetting,
  keepsOneNetwork,
  segmentsOf,
} from '../../model/network/segments.ts';
import { namesAddresses } from '../../model/network/shared-networks.ts';
import type { Assignment } from '../../model/objects.ts';
import { siteLevel } from '../../model/services/site-schema.ts';
import type { Assigned } from '../../protocol/agent/agent.ts';
import { same } from '../state/same.ts';
import { isStrict } from '../state/segments.ts';
import type { RowChange, View } from '../state/view.ts';

export function withAttachment(assigned: Assigned, view: View): Assigned {
  const { app } = assigned.workload;
  const members = app !== undefined && isStrict(view) ? view.membersOf(app) : [];
  if (!members.some(asksForIsolation)) return assigned;
  const own = segmentsOf(members).find((one) =>
    one.members.some(({ metadata }) => metadata.name === assigned.service),
  );
  if (own === undefined) return assigned;
  const { members: _members, ...attachment } = own;
  return { ...assigned, attachment };
}

/** Whether the segments of the object's app, or of all apps, may have changed. */
export function changesSegments({ before, after }: RowChange): boolean {
  const object = after ?? before;
  if (object?.kind === 'Setting') return object.metadata.name === isolationSetting;
  // The level that makes isolation strict is no object, but marks the nodes.
  if (before?.kind === 'Node' && after?.kind === 'Node')
    return before.status.isStrict !== after.status.isStrict;
  if (
    before?.kind === 'Service' &&
    after?.kind === 'Service' &&
    keepsOneNetwork(before) !== keepsOneNetwork(after)
  )
    return true;
  if (object?.kind !== 'Service' && object?.kind !== 'Job') return false;
  if (before?.kind !== object.kind || after?.kind !== object.kind) return true;
  return before.spec !== after.spec && !same(before.spec, after.spec);
}

/** The replicas whose attachment or site may have changed. That creates no revision, and so changes no assignment. */
export function reattachedBy(changes: readonly RowChange[], view: View): readonly Assignment[] {
  const objects = changes
    .filter((change) => changesSegments(change) || reachesSiteLevel(change, view))
    .flatMap(({ before, after }) => [before ?? [], after ?? []].flat());
  if (objects.some(({ kind }) => kind === 'Setting' || kind === 'Node'))
    return [...view.assignments.values()].filter(({ spec }) => spec.workload.app !== undefined);
  if (!isStrict(view) && view.level < siteLevel) return [];
  const apps = objects.flatMap((one) =>
    one.kind === 'Service' || one.kind === 'Job' ? (one.spec.app ?? []) : [],
  );
  return [...new Set(apps)]
    .flatMap((app) => view.membersOf(app))
    .flatMap(({ metadata }) => view.assignmentsOfService(metadata.name));
}

/** A new revision may give its app the subnets of its file (sites.ts). */
const reachesSiteLevel = ({ before, after }: RowChange, view: View): boolean =>
  view.level >= siteLevel &&
  before?.kind === 'Service' &&
  after?.kind === 'Service' &&
  before.status.revision !== after.status.revision &&
  namesAddresses(after.spec);
