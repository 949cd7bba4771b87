// The names that Compose gives to the containers of a service. Loads without zod.

import { importLabel } from '../import-label.ts';
import type { Service } from '../objects.ts';

/** The name of the first container, unless that is SERVICE-1. */
export const containerNameLabel = 'orion/container-name';

/** An annotation from `orion eject` until the next start. Compose needs the names meanwhile. */
export const ejectedAnnotation = 'orion/ejected';

/** An annotation while `orion eject` has the service stopped for its copy. It remains if that command is killed. */
export const ejectingAnnotation = 'orion/ejecting';

export const isEjecting = ({ metadata }: Service): boolean => ejectingAnnotation in metadata.annotations;

/** An annotation of an app that release 0.5.0 has adopted or converted. */
export const keepsOriginalsAnnotation = 'orion/keeps-originals';

export const isFromCompose = ({ metadata, spec }: Service): boolean =>
  importLabel in metadata.labels && spec.app !== undefined && spec.runtime === 'container';

export const usualNameOf = (service: string): string => `${service}-1`;

/** The name of the first container of a service from Compose. */
export const firstNameOf = ({ metadata }: Service): string =>
  metadata.labels[containerNameLabel] ?? usualNameOf(metadata.name);

/** `first`: the name for index 0. */
export const nameOfIndex = (first: string, index: number): string =>
  index === 0 ? first : `${first.replace(/-1$/, '')}-${index + 1}`;
