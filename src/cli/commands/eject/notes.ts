// Names what an ejected app needs or loses, and its directory does not have.

import { existsSync } from 'node:fs';
import { gpusOf } from '../../../importing/eject/service.ts';
import { groupBy } from '../../../lib/group-by.ts';
import { type AppMembers, appNameOf, membersOf, serviceNameOfMember } from '../../../model/apps.ts';
import type { Route, Service, Volume } from '../../../model/objects.ts';
import { activeBindings, boundNode, keptVolumesOf } from '../../../model/services/binding.ts';
import { joinedServicesOf } from '../../../model/services/container-options.ts';
import { guestsOf } from '../../../model/services/dependencies.ts';
import { hasLayer } from '../../../model/services/layer.ts';
import { originsOf } from '../../../model/services/mounted-files.ts';
import { isSystemPath } from '../../../model/services/system-paths.ts';
import { objectName } from '../../kinds.ts';
import { mountsHere } from './machine.ts';

/** The paths that `service` keeps in volumes of the engine. */
export const enginePathsOf = (service: Service): readonly string[] => [
  ...new Set(activeBindings(service).flatMap((binding) => keptVolumesOf(service.spec, binding))),
];

/** The services and jobs of other apps that mount `volume`. */
export function otherUsersOf({ status }: Volume, app: AppMembers): readonly string[] {
  const members = new Set(membersOf(app).map(serviceNameOfMember));
  return status.usedBy.filter((user) => !members.has(user));
}

/** What the user must provide, or do without, before the app continues. */
export function notesOn(
  app: AppMembers,
  volumes: readonly Volume[],
  routes: readonly Route[],
  others: readonly Service[],
): readonly string[] {
  const left = [...routes.filter((one) => appNameOf(one) === app.name), ...app.jobs].map(
    ({ kind, metadata }) => objectName(kind, metadata.name),
  );
  const guests = guestsOf(app, others);
  const joined = app.services
    .flatMap(({ spec }) => joinedServicesOf(spec))
    .filter((name) => others.some(({ metadata }) => metadata.name === name));
  return [
    ...linesOf(app, gapsOf),
    guests.length > 0 &&
      `these services share a namespace with it, and cannot run in orion without it: ${guests.join(', ')}`,
    joined.length > 0 &&
      `it shares a namespace with ${[...new Set(joined)].join(', ')}, and runs only on the same machine`,
    ...volumes.map((volume) => {
      const [users, { name }] = [otherUsersOf(volume, app), volume.metadata];
      return (
        users.length > 0 &&
        `data/${name} is a copy, and ${users.join(', ')} still use the volume. To share it under Compose, stop all these apps before you eject the first, and replace all copies but one by links`
      );
    }),
    left.length > 0 && `Compose has no routes and jobs, so these are left out: ${left.join(', ')}`,
  ].filter((note) => typeof note === 'string');
}

/** The differences that need no step now. */
export const detailsOn = (app: AppMembers): readonly string[] => linesOf(app, differencesOf);

/** Services with the same note share a line. */
const linesOf = (
  { services }: AppMembers,
  textsOf: (service: Service) => readonly (string | false)[],
): readonly string[] =>
  [
    ...groupBy(
      services.flatMap((one) =>
        textsOf(one).flatMap((text) => (text === false ? [] : { name: one.metadata.name, text })),
      ),
      ({ text }) => text,
    ),
  ].map(([text, all]) => `${all.map(({ name }) => name).join(', ')}: ${text}`);

function gapsOf(service: Service): readonly (string | false)[] {
  const { spec } = service;
  const paths = mountsHere(spec)
    .map(({ source }) => source)
    .filter((source) => !isSystemPath(source));
  const inEngine = enginePathsOf(service);
  return [
    paths.length > 0 &&
      `these paths of ${boundNode(service, 0) ?? 'its node'} are not copied: ${paths.join(', ')}`,
    inEngine.length > 0 &&
      `each replica has its own ${inEngine.join(', ')}, which stays in the engine of its node and starts empty under Compose`,
    hasLayer(spec) &&
      'Compose does not unpack /orion/layer, which has the files that it had outside its volumes at its adoption: get them with `orion cp` while the app exists',
    spec.hooks !== undefined && 'its hooks are left out',
    gpusOf(spec) > 0 && 'it needs a GPU: check that the Compose files ask for one',
  ];
}

function differencesOf(service: Service): readonly (string | false)[] {
  const { spec } = service;
  const origins = originsOf(service, spec).map((one) => `${one.node}:${one.path}`);
  return [
    origins.length > 0 &&
      `it gets its read-only files as of the last \`orion start\`, and not later changes in ${origins.join(', ')}`,
    spec.everyNode === true && 'it runs on one machine only',
    ...[...(spec.devices ?? []), ...(spec.mounts ?? [])].map(
      ({ source, optional }) =>
        optional === true &&
        (existsSync(source)
          ? `on a machine without ${source}, remove that from the Compose files`
          : `it runs without ${source}, which this machine lacks`),
    ),
  ];
}
