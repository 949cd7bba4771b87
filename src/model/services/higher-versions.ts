// Lists the higher versions that checks only report. It is separate from updates.ts, which the dashboard's first view loads.

import { appNameOf } from '../apps.ts';
import type { Service } from '../objects.ts';
import { parseImageName } from './image-name.ts';
import type { ListedUpdate } from './updates.ts';

/** Their images are NAME:TAG, without a digest. */
export function listHigherVersions(services: Iterable<Service>): readonly ListedUpdate[] {
  return [...services].flatMap((one): ListedUpdate | [] => {
    const { higher } = one.status.update ?? {};
    if (higher === undefined || one.spec.update?.mode === 'off') return [];
    const current = one.spec.image ?? '';
    const available = `${parseImageName(current).name}:${higher.tag}`;
    const { note, releaseNotes } = higher;
    return { service: one.metadata.name, app: appNameOf(one), current, available, note, releaseNotes };
  });
}
