// The row that tells agents the names of the containers of Compose services, and where their originals are.

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf } from '../../model/apps.ts';
import { composeKey, type NetworkKey, type NetworkRowOf } from '../../model/network/network-rows.ts';
import type { Service } from '../../model/objects.ts';
import { isOfPreview } from '../../model/preview-mark.ts';
import {
  containerNameLabel,
  ejectedAnnotation,
  isFromCompose,
  keepsOriginalsAnnotation,
  usualNameOf,
} from '../../model/services/compose-names.ts';
import type { ComposeService } from '../../model/services/compose-row-schema.ts';
import { isLive } from '../../model/services/replica.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { adoptedLabel, appsOf, isShown } from '../../model/volumes/conversion.ts';
import { hasWorked } from '../../model/volumes/returning.ts';
import type { RowChange, View } from '../state/view.ts';

const hasNames = (service: Service): boolean =>
  isFromCompose(service) && !(ejectedAnnotation in service.metadata.annotations);

const runningNodeOf = (object: RowChange['after']): string | undefined =>
  object?.kind === 'Assignment' &&
  object.spec.workload.app !== undefined &&
  isLive(object) &&
  object.status.state === 'running'
    ? object.spec.node
    : undefined;

const originalOf = (object: RowChange['after']): unknown =>
  object?.kind === 'Volume' ? object.status.original : undefined;

export const composeKeys = ({ before, after }: RowChange): readonly NetworkKey[] =>
  [before, after].some((one) => one?.kind === 'Service' && isFromCompose(one)) ||
  runningNodeOf(before) !== runningNodeOf(after) ||
  originalOf(before) !== originalOf(after)
    ? [composeKey]
    : [];

export function composeRow(view: View): NetworkRowOf['compose'] | undefined {
  if (view.level < 6) return undefined;
  const apps = groupBy([...view.services.values()].filter(hasNames), appNameOf);
  const entries = [...apps.values()].flatMap((members) => {
    const home = homeOf(members, view);
    return members.map((one) => {
      const { name } = one.metadata;
      const node = view.assignmentsOfService(name).map(runningNodeOf).find(Boolean);
      return [name, { ...namesOf(one), ...(node !== undefined && { node }), ...(home && { home }) }] as const;
    });
  });
  if (entries.length === 0) return undefined;
  return { services: Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1))) };
}

/** For an assignment, which may reach its agent before the row. */
export function composeServiceOf(service: Service | undefined, view: View): ComposeService | undefined {
  if (view.level < 6 || service === undefined || !hasNames(service)) return undefined;
  const members = [...view.services.values()].filter((one) => one.spec.app === service.spec.app);
  const home = homeOf(members, view);
  return { ...namesOf(service), ...(home && { home }) };
}

function namesOf(service: Service): ComposeService {
  const { metadata, spec } = service;
  // The `container_name` of a preview belongs to the app of the main branch.
  const given = isOfPreview(service) ? undefined : metadata.labels[containerNameLabel];
  return {
    app: appNameOf(service),
    name: given ?? usualNameOf(metadata.name),
    ...(spec.everyNode !== true && { replicas: spec.replicas }),
  };
}

/** An earlier release has promised to keep the originals of its apps. That holds until the user lets their paths show the volumes. */
export function homeOf(members: readonly Service[], view: View): ComposeService['home'] {
  const originals = [...new Set(members.flatMap(({ spec }) => volumeNamesOf(spec)))]
    .flatMap((name) => view.table('volume').get(name)?.status.original ?? [])
    .filter(
      (one) =>
        one.source.kind !== 'image' && members.some(({ spec }) => appsOf(one).includes(spec.app ?? '')),
    );
  const adopted = members.find(({ metadata }) => adoptedLabel in metadata.labels);
  const node = adopted?.metadata.labels[adoptedLabel] ?? originals[0]?.node;
  const isNew = members.every(({ metadata }) => !(keepsOriginalsAnnotation in metadata.annotations));
  if (node === undefined || !(isNew || originals.some(isShown))) return undefined;
  return {
    node,
    sources: originals
      .filter((one) => one.node === node)
      .flatMap(({ source }) =>
        source.kind === 'path' ? source.path : source.kind === 'docker' ? source.volume : [],
      ),
    ...(adopted && { adoptedAt: adopted.metadata.createdAt }),
    hasWorked: hasWorked(members, view),
  };
}
