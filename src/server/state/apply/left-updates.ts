// Remembers the images of deleted services, so that a service which is created again does not run an older
// image on data that a newer one has migrated (U4 of updated-image.ts). The records are stored with that
// data, in `status.leftUpdates` of the app's volumes and of the nodes that have its directories. A record
// counts only while its service does not exist.

import { appNamed, appNameOf, membersOf, serviceNameOfMember, volumesOfApp } from '../../../model/apps.ts';
import type { Job, Node, Service, Volume } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import type { LeftUpdate } from '../../../model/services/image-pin.ts';
import { isOutlived, lastUpdatedRow } from '../../../model/services/replaced-images.ts';
import { sharesOf } from '../../../model/services/written-data.ts';
import { stateLimits } from '../limits.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { withField } from '../with-field.ts';
import { withKnownTags } from './moved-tags.ts';

/** Call it before members of the app are deleted. It records all its images: one service may have migrated the data of another. */
export function leaveUpdates(overlay: Overlay, name: string): void {
  const app = appNamed(name, [...overlay.services(), ...overlay.jobs()]);
  if (app === undefined) return;
  const updates = [
    ...app.jobs.flatMap((one) => recordOfJob(one) ?? []),
    ...app.services.flatMap((one) => recordsOfService(overlay, one)),
  ];
  // A service with the same image has run on since an earlier record, and may have been updated again, or have gone back.
  const images = new Set([
    ...app.services.map(({ spec }) => spec.image),
    ...updates.flatMap(({ from, via = [] }) => [from, ...via]),
  ]);
  const isCurrent = (one: LeftUpdate): boolean =>
    isDeleted(overlay, one) && !images.has(one.from) && !images.has(one.image);
  const revised = <Row extends Node | Volume>(row: Row, hasData: boolean): Row | undefined => {
    const { leftUpdates: before = [] } = row.status;
    if (!hasData && !before.some((one) => one.app === name)) return undefined;
    const others = before.filter((one) => one.app !== name || isCurrent(one));
    const after = [...others, ...updates].slice(-stateLimits.leftDataMax);
    if (same(before, after)) return undefined;
    return { ...row, status: withField(row.status, 'leftUpdates', after.length === 0 ? undefined : after) };
  };
  const mounted = volumesOfApp(app);
  for (const volume of overlay.volumes()) {
    const row = revised(volume, mounted.includes(volume.metadata.name));
    if (row !== undefined) overlay.put('volume', row);
  }
  const bound = new Set(membersOf(app).flatMap(({ status }) => status.bindings?.map(({ node }) => node)));
  const isOnAllNodes = app.services.some(({ spec }) => sharesOf(spec, overlay.level).length > 0);
  for (const node of overlay.nodes()) {
    const row = revised(node, isOnAllNodes || bound.has(node.metadata.name));
    if (row !== undefined) overlay.put('node', row);
  }
}

/** The updates of the deleted services of `app`. */
export const leftUpdatesOf = (overlay: Overlay, app: string): readonly LeftUpdate[] =>
  [...overlay.nodes(), ...overlay.volumes()]
    .flatMap(({ status }) => status.leftUpdates ?? [])
    .filter((one) => one.app === app && isDeleted(overlay, one));

const isDeleted = (overlay: Overlay, { app, service }: LeftUpdate): boolean =>
  overlay.get('service', service)?.metadata.owner !== app;

/** The image that has last run, and that of the last update if it has another name. The next manifest may name either. */
function recordsOfService(overlay: Overlay, service: Service): readonly LeftUpdate[] {
  const rows = overlay.revisionsOf(service.metadata.name);
  const known = rows.findLast((row) => row.image !== undefined);
  const updated = lastUpdatedRow(rows);
  const isKnown = updated !== undefined && updated.spec.image === known?.spec.image;
  const ofUpdate = recordOfRevision(service, updated);
  const isStale = updated !== undefined && isOutlived(updated, rows);
  const records = isKnown
    ? [recordOfRevision(service, known, updated)]
    : [isStale && ofUpdate ? withoutPin(ofUpdate) : ofUpdate, recordOfRevision(service, known)];
  return records.filter((one) => one !== undefined);
}

const withoutPin = ({ pin: _pin, tags: _tags, ...names }: LeftUpdate): LeftUpdate => names;

/** `updated` has the names that the image of `row` has replaced. */
function recordOfRevision(
  service: Service,
  row: RevisionRow | undefined,
  updated = row,
): LeftUpdate | undefined {
  const image = row?.spec.image;
  if (row === undefined || image === undefined) return undefined;
  const pin = row.pushed === undefined ? withKnownTags(row) : undefined;
  const { updatedFrom, updatedVia } = updated ?? {};
  if (pin === undefined && updatedFrom === undefined) return undefined;
  return {
    app: appNameOf(service),
    service: service.metadata.name,
    from: updatedFrom ?? image,
    ...(updatedVia && { via: [...updatedVia] }),
    image,
    ...(pin && { pin: { id: pin.id, digests: pin.digests } }),
    ...(pin?.tags && { tags: pin.tags }),
  };
}

function recordOfJob(job: Job): LeftUpdate | undefined {
  if (job.status.lastImage === undefined) return undefined;
  const { name, id, digests } = job.status.lastImage;
  return {
    app: appNameOf(job),
    service: serviceNameOfMember(job),
    from: name,
    image: name,
    pin: { id, digests },
  };
}
