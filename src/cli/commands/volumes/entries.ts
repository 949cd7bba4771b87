// Resolves the volume and the entry of its history that a command names.

import type { OrionClient } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import { parseMoment, withZone } from '../../../lib/moment.ts';
import { VolumeNames } from '../../../views/volumes/volume-names.ts';
import { findVolume } from '../../volume-argument.ts';
import { findAppVolumes } from './app-volumes.ts';

/** Converts an age or a local time to RFC 3339. Any other text is an id. */
export function timeOrId(text: string): string {
  const now = new Date();
  try {
    const time = new Date(parseMoment(withZone(text, now), '--at', now.getTime())).toISOString();
    return text.includes('.') ? time : time.replace('.000Z', 'Z'); // It then includes its whole second.
  } catch {
    return text;
  }
}

/** For a command on files. An app stands for its only volume, and the id of a moment for the entry of that volume. */
export async function findData(
  client: OrionClient,
  word: string,
  written: string | undefined,
): Promise<{ readonly name: string; readonly at: string | undefined }> {
  const at = written === undefined ? undefined : timeOrId(written);
  const app = await findAppVolumes(client, word, 'ls');
  if (app === undefined) return { name: await findVolume(client, word), at };
  const names = app.volumes.map(({ metadata }) => metadata.name);
  const given = new VolumeNames(app.volumes);
  const [name] = names;
  if (name === undefined || names.length > 1)
    throw new OrionError(
      'USAGE',
      `app/${app.name} has several volumes: name one of ${names.map((one) => given.of(one)).join(', ')}`,
    );
  if (at === undefined) return { name, at };
  const { moments } = await client.appVolumes(app.name).history();
  return { name, at: moments.find(({ id }) => id === at)?.entries[name]?.id ?? at };
}
