// The roles of the commands of volumes: only an admin acts on the data of a privileged service or job.

import type { Reason } from '../../model/refusals/reason.ts';
import { type CommandRoles, type Rule } from '../../server/state/command-roles.ts';
import { firstOf, type Privileges } from '../../server/state/privileged.ts';
import { reasonForVersion } from './apply-version.ts';
import type { VolumeCommand } from './schema.ts';

type Named = { readonly name: string };

const volume: Rule<Named> = ({ name }, privileges) => privileges.protectionOfVolumes([name]);

const each = (rows: readonly Named[], privileges: Privileges): Reason | undefined =>
  privileges.protectionOfVolumes(rows.map(({ name }) => name));

/** An operation stops and moves the whole app of each user. */
const apps = (rows: readonly Named[], privileges: Privileges): Reason | undefined =>
  firstOf(
    rows.flatMap(({ name }) => privileges.rows.get('volume', name)?.status.usedBy ?? []),
    (user) => privileges.protectionOfPlace(user),
  );

export const volumeRoles: CommandRoles<VolumeCommand> = {
  'volume.begin': {
    name: volume,
    sources: (command, privileges) =>
      'sources' in command ? privileges.protectionOfVolumes(Object.keys(command.sources)) : undefined,
    operation: ({ name, operation }, privileges) =>
      operation === 'import' ? ['import-needs-admin'] : apps([{ name }], privileges),
    id: 'developer',
    to: 'developer',
    isOwnerOutdated: 'developer',
    isOfEarlier: 'developer',
    otherVersion: 'developer',
    version: (command, privileges) =>
      'version' in command ? reasonForVersion(command.version ?? [], privileges) : undefined,
    emptied: (command, privileges) =>
      'emptied' in command ? privileges.protectionOfVolumes(command.emptied ?? []) : undefined,
  },
  'volume.convert': {
    volumes: () => ['import-needs-admin'],
    app: 'developer',
    protects: 'developer',
    id: 'developer',
    to: 'developer',
  },
  'volume.showPaths': { app: () => ['import-needs-admin'], view: 'developer', moved: 'developer' },
  'volume.failover': {
    volumes: ({ volumes }, privileges) => each(volumes, privileges),
    emptied: ({ emptied = [] }, privileges) => each(emptied, privileges),
    to: ({ volumes }, privileges) => apps(volumes, privileges),
    isOwnerOutdated: 'developer',
    newerOn: 'developer',
    isForced: 'developer',
  },
  'volume.accept': { volumes: ({ volumes }, privileges) => each(volumes, privileges) },
  'volume.acceptLosses': { name: volume, uid: 'developer', epoch: 'developer' },
  'volume.startTask': {
    name: volume,
    id: 'developer',
    task: 'developer',
    isScheduled: 'developer',
    node: 'developer',
  },
  'volume.startTasks': {
    volumes: ({ volumes }, privileges) => each(volumes, privileges),
    task: 'developer',
    isScheduled: 'developer',
  },
  'volume.moveCopy': {
    name: volume,
    to: ({ name }, privileges) => apps([{ name }], privileges),
    from: 'developer',
    id: 'developer',
  },
  'volume.verify': { name: volume, id: 'developer' },
  'volume.delete': { name: volume },
};
