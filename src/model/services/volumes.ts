// Facts about the volumes that a service, job or replica mounts. Loads without zod.

/** The variable in which a process finds the path of `volume`. */
export const volumeVariableOf = (volume: string): string =>
  `ORION_VOLUME_${volume.toUpperCase().replaceAll('-', '_')}`;
