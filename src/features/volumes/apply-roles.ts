// The roles of the commands of volumes: only an admin acts on the data of a privileged service or job.

import { type CommandRoles, fromLevel4, type Rule } from '../../server/state/command-roles.ts';
import type { VolumeCommand } from './schema.ts';

type Named = { readonly name: string };

const volume: Rule<Named> = ({ name }, privileges) => privileges.protectionOfVolumes([name]);

const each = (rows: readonly Named[], privileges: Parameters<typeof volume>[1]): string | undefined =>
  privileges.protectionOfVolumes(rows.map(({ name }) => name));

export const volumeRoles: CommandRoles<VolumeCommand> = {
  'volume.begin': {
    name: volume,
    sources: (command, privileges) =>
      'sources' in command ? privileges.protectionOfVolumes(Object.keys(command.sources)) : undefined,
    operation: fromLevel4(({ operation }) =>
      operation === 'import'
        ? 'An import reads any directory of a node. This needs the role admin.'
        : undefined,
    ),
    id: 'developer',
    to: 'developer',
    isOwnerOutdated: 'developer',
  },
  'volume.failover': {
    volumes: ({ volumes }, privileges) => each(volumes, privileges),
    emptied: ({ emptied = [] }, privileges) => each(emptied, privileges),
    to: 'developer',
    isOwnerOutdated: 'developer',
    newerOn: 'developer',
    isForced: 'developer',
  },
  'volume.accept': { volumes: ({ volumes }, privileges) => each(volumes, privileges) },
  'volume.startTask': {
    name: volume,
    id: 'developer',
    task: 'developer',
    isScheduled: 'developer',
    node: 'developer',
  },
  'volume.verify': { name: volume, id: 'developer' },
  'volume.delete': { name: fromLevel4(volume) },
};
