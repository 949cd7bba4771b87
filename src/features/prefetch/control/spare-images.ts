// Chooses the images of earlier revisions that a node may remove when its disk is nearly full. Pure.
//
// An image stays if a replica, a job or a failover needs it, if an undo of the last change of images returns to it, or if it has run on
// data that a node still keeps. The others can be fetched again by their digests.

import { appNameOf, volumesOfApp } from '../../../model/apps.ts';
import type { Service } from '../../../model/objects.ts';
import type { RevisionRow } from '../../../model/records.ts';
import { keptTimeOf } from '../../../model/services/image-changes.ts';
import { isGood } from '../../../model/services/revert.ts';
import { isSameImage } from '../../../model/services/same-image.ts';
import { activeUpdate } from '../../../model/services/updates.ts';
import type { NamedImage } from '../../../protocol/agent/replicas.ts';
import { rowsOf } from '../../../server/state/rows.ts';
import { unusedImages } from '../../../server/state/used-images.ts';
import { appIn } from '../../updates/state/facts.ts';
import type { VolumeFacts } from '../../volumes/control/copies.ts';
import { unreportedNodes } from '../../volumes/control/survivors.ts';

/** Returns their ids. They include the images that nothing uses. */
export const spareImages = (facts: VolumeFacts, images: readonly NamedImage[]): string[] =>
  unusedImages(facts.view, images, (service) => neededRevisions(facts, service));

function neededRevisions(facts: VolumeFacts, service: Service): readonly RevisionRow[] {
  const { view } = facts;
  const rows = view.revisionsOf(service.metadata.name);
  const app = appIn(rowsOf(view), appNameOf(service));
  const volumes = new Set(app === undefined ? [] : volumesOfApp(app));
  // A new leader does not know yet what the nodes keep.
  if (volumes.size > 0 && unreportedNodes(facts).length > 0) return rows;
  const ranOnKeptData = [...momentsOfData(facts, volumes)].flatMap((moment) => {
    const earlier = rows.filter((row) => keptTimeOf(row) < moment);
    return earlier.slice(Math.max(0, earlier.findLastIndex(isGood)));
  });
  const target = rows.filter(({ revision }) => revision === activeUpdate(service)?.returnsTo);
  return [...sincePreviousImage(rows), ...target, ...ranOnKeptData];
}

/** From the last good revision with another image than the latest one that has run. */
function sincePreviousImage(rows: readonly RevisionRow[]): readonly RevisionRow[] {
  const latest = rows.findLast(({ image }) => image !== undefined)?.image;
  const isPrevious = (row: RevisionRow): boolean =>
    isGood(row) && row.image !== undefined && latest !== undefined && !isSameImage(row.image, latest);
  return rows.slice(Math.max(0, rows.findLastIndex(isPrevious)));
}

/** The moments that the kept data and the copies of `volumes` show, also on nodes that are down. */
function* momentsOfData({ states }: VolumeFacts, volumes: ReadonlySet<string>): Generator<string> {
  for (const { kept, copies } of states.last.values()) {
    for (const { name, rollout, time } of kept) if (volumes.has(name)) yield rollout ?? time;
    for (const { name, generation } of copies) if (volumes.has(name)) yield generation.time;
  }
}
