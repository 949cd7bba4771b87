// The names under which Compose finds the image of an ejected service. Loads without zod.

import type { ImageId } from './image-pin.ts';

/** For an image that no registry serves. Its id would not do: that differs between the image stores of Docker. */
export const ejectedTagOf = (service: string, { id }: ImageId): string =>
  `localhost/ejected/${service}:${id.replace('sha256:', '').slice(0, 12)}`;

/** `name` with the digest that a registry may serve. Undefined if the image has none. */
export const pinnedNameOf = (name: string, { digests: [digest] }: ImageId): string | undefined =>
  digest && name.replace(/@.*/, '') + digest.replace(/^[^@]*/, '');
