// The annotation that marks the objects of a preview.

import type { OrionObject } from './objects.ts';

export const previewAnnotation = 'orion/preview';

/** `REPOSITORY#BRANCH`. */
export const markOf = ({ metadata }: OrionObject): string | undefined =>
  metadata.annotations[previewAnnotation];

export const repositoryOfMark = (mark: string): string => mark.slice(0, mark.indexOf('#'));

/** Begins the names of the secrets and settings that users set for the previews of a repository. */
export const previewValuePrefixOf = (repository: string): string => `${repository}-preview-`;

export const isOfPreview = (object: OrionObject): boolean => markOf(object) !== undefined;
