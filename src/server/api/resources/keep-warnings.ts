// Says in advance that a new image may have to wait for a full copy of a large volume (agent/volumes/replication/rollout-data.ts).

import { MiB } from '../../../lib/limits.ts';
import { appNamed, appNameOf, volumesOfApp } from '../../../model/apps.ts';
import type { Service, Volume } from '../../../model/objects.ts';
import { namesNewImage } from '../../../model/services/image-changes.ts';
import type { View } from '../../state/view.ts';

const GiB = 1_024 * MiB;
/** A smaller volume is always copied. */
const largeBytes = 2 * GiB;

/** For the apply at the log index `index`. `withReports` adds the size and the copies, which only the leader knows. */
export function keepWarnings(
  view: View,
  index: number,
  withReports: (volume: Volume) => Volume,
): readonly string[] {
  if (view.table('volume').size === 0) return [];
  const hasNewImage = ({ metadata }: Service): boolean => {
    const [row, before] = view.revisionsOf(metadata.name).toReversed();
    return row?.index === index && before !== undefined && namesNewImage(before.spec, row.spec);
  };
  const services = [...view.services.values()];
  const members = [...services, ...view.table('job').values()];
  const apps = [...new Set(services.filter(hasNewImage).map(appNameOf))].flatMap(
    (name) => appNamed(name, members) ?? [],
  );
  return [...new Set(apps.flatMap(volumesOfApp))].flatMap((name) => {
    const volume = view.table('volume').get(name);
    if (volume === undefined || volume.spec.keepBeforeRollout !== undefined) return [];
    const { sizeBytes = 0, copies = [] } = withReports(volume).status;
    if (sizeBytes <= largeBytes || copies.length > 0) return [];
    return `the volume ${name} has ${Math.round(sizeBytes / GiB)} GiB and no copy: unless its disk has reflinks, the new image waits until that data is kept, and does not start if it exceeds half of the free space; see \`orion get volume ${name}\``;
  });
}
