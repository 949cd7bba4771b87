// Names what an ejected app needs or loses, and its directory does not have.

import type { OrionClient } from '../../../client/index.ts';
import {
  type AppMembers,
  appNameOf,
  membersOf,
  serviceNameOfMember,
  volumesOfApp,
} from '../../../model/apps.ts';
import { isSystemPath } from '../../../model/services/system-paths.ts';
import { listIfKnown } from '../../connection/endpoints.ts';
import { objectName } from '../../kinds.ts';
import { type Container, pinnedImageOf } from './containers.ts';

export async function notesOn(
  client: OrionClient,
  app: AppMembers,
  containers: readonly Container[],
): Promise<readonly string[]> {
  const members = new Set(membersOf(app).map(serviceNameOfMember));
  const routes = (await listIfKnown(client, 'routes')).filter((one) => appNameOf(one) === app.name);
  const volumes = (await listIfKnown(client, 'volumes')).filter(({ metadata }) =>
    volumesOfApp(app).includes(metadata.name),
  );
  const left = [...routes, ...app.jobs].map(({ kind, metadata }) => objectName(kind, metadata.name));
  return [
    ...containers.flatMap(notesOnContainer),
    ...volumes.flatMap(({ metadata: { name }, status, spec }) => {
      const others = status.usedBy.filter((user) => !members.has(user));
      return [
        others.length > 0 &&
          `${others.join(', ')} can still write to volume/${name}, and Compose has only a copy`,
        spec.exclude !== undefined && `the copy of volume/${name} lacks its excluded paths`,
      ];
    }),
    left.length > 0 && `Compose has no routes and jobs, so these are left out: ${left.join(', ')}`,
  ].filter((note) => typeof note === 'string');
}

function notesOnContainer(container: Container): readonly (string | false)[] {
  const { metadata, spec } = container.service;
  const { name } = metadata;
  const { node } = container.replica.spec;
  const paths = (spec.mounts ?? []).map(({ source }) => source).filter((source) => !isSystemPath(source));
  return [
    pinnedImageOf(container) === undefined &&
      `no registry has the image of ${name}: for another machine, \`docker save ${container.replica.status.image?.id ?? spec.image}\` on ${node}`,
    paths.length > 0 && `${name} mounts paths of ${node}, which are not copied: ${paths.join(', ')}`,
    spec.networks?.some((one) => one.name !== `${spec.app}_default`) === true &&
      `${name} no longer reaches other apps through its networks`,
    spec.hooks !== undefined && `the hooks of ${name} are left out`,
    spec.placement.gpus !== undefined && `${name} needs a GPU: check that compose.yaml asks for one`,
  ];
}
