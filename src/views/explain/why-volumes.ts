// What the volumes of a service or job add to its explanation.

import type { Service, Volume } from '../../model/objects.ts';
import { mountsVolume } from '../../model/services/volumes.ts';

/** The members of an app wait for each other's volumes. */
export function volumesOf(
  { spec }: Service,
  users: readonly Service[],
  volumes: readonly Volume[] = [],
): readonly Volume[] {
  const specs = [
    spec,
    ...users.map((one) => one.spec).filter(({ app }) => app !== undefined && app === spec.app),
  ];
  return volumes.filter(({ metadata }) => specs.some((one) => mountsVolume(one, metadata.name)));
}

/** One line for each warning, and for each operation that stops it. `shown`: the id of the hold that has a line of its own. */
export const volumeLines = (volumes: readonly Volume[], shown: string | undefined): readonly string[] =>
  volumes.flatMap(({ metadata: { name }, status: { operation, warnings = [] } }) => [
    ...(operation === undefined || operation.step === 'preparing' || operation.id === shown
      ? []
      : [`it is stopped until the ${operation.kind} of the volume ${name} has ended`]),
    ...warnings.map((warning) => `volume ${name}: ${warning}`),
  ]);
