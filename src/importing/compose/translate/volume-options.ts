// `x-orion.manyWriters` of a Compose file: for all its volumes, or in `x-orion.volumes` for one, by its name in the file.

import type { App } from './app.ts';
import type { Mount } from './host-paths.ts';

/** The entries of `spec.volumes`. Call it after the mounts have been set. */
export function listedVolumesOf({ project, members, volumeNames }: App): readonly object[] {
  const extension = project.model.get('x-orion');
  const isDefault = extension?.get('manyWriters')?.flag();
  const own = new Map<string, boolean | undefined>();
  for (const [key, options] of extension?.get('volumes')?.entries() ?? []) {
    if (project.model.get('volumes')?.get(key) === undefined)
      throw options.error(`there is no volume "${key}": use a name from the top-level "volumes"`);
    own.set(volumeNames.of(key), options.get('manyWriters')?.flag());
  }
  const mounts = [...members.values()].flatMap(
    ({ draft }) => (draft.get('mounts') ?? []) as readonly Mount[],
  );
  return [...new Set(mounts.flatMap(({ volume }) => volume ?? []))].flatMap((name) => {
    const manyWriters = own.get(name) ?? isDefault;
    return manyWriters === undefined ? [] : { name, manyWriters };
  });
}
