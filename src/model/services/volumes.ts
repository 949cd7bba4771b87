// Facts about the volumes that a service, job or replica mounts. Loads without zod.

import type { ServiceSpec } from '../objects.ts';

type Mounting = Pick<ServiceSpec, 'volumes'>;

export const volumeVariablePrefix = 'ORION_VOLUME_';

/** The variable in which a process finds the path of `volume`. */
export const volumeVariableOf = (volume: string): string =>
  `${volumeVariablePrefix}${volume.toUpperCase().replaceAll('-', '_')}`;

/** Each once. */
export const volumeNamesOf = ({ volumes = [] }: Mounting): readonly string[] => [
  ...new Set(volumes.map(({ volume }) => volume)),
];

export const mountsVolume = ({ volumes }: Mounting, name: string): boolean =>
  volumes?.some(({ volume }) => volume === name) === true;

export const writesVolume = ({ volumes }: Mounting, name: string): boolean =>
  volumes?.some(({ volume, readOnly }) => volume === name && readOnly !== true) === true;

export const sharesVolume = (a: Mounting, { volumes }: Mounting): boolean =>
  volumes?.some(({ volume }) => mountsVolume(a, volume)) === true;

/** How to allow several writers on `volume`. */
export const manyWritersHint = (volume: string): string =>
  `if the program is made for that, add \`volumes: [{ name: ${volume}, manyWriters: true }]\` to the manifest of the volume, or \`x-orion: { manyWriters: true }\` to its Compose file`;

/** Why a volume cannot be deleted. */
export const volumeInUse = (name: string, users: readonly string[]): string =>
  `The volume "${name}" is mounted by ${users.slice(0, 10).join(', ')}: delete them, or remove their mounts and wait for the rollout.`;
