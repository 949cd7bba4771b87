// Resolves the volume that a command line names: by its stored name, as `APP TITLE` (`photos ./library`), or as `APP/TITLE`.
//
// A1. One word without a slash is always a stored name, so a script never reaches another volume once its own is gone.
// A2. A name that matches several volumes, or lacks its app, is refused with the candidates.

import type { OrionClient } from '../client/index.ts';
import { Names, volumeOfTitle } from '../importing/compose/translate/names.ts';
import { OrionError } from '../lib/errors.ts';
import type { Volume } from '../model/objects.ts';
import { formatBytes } from '../views/text.ts';
import { VolumeNames } from '../views/volumes/volume-names.ts';
import { listItems } from './connection/endpoints.ts';
import { nameOfKind } from './kinds.ts';

const candidatesMax = 20;

/** The app and the title in `word`. Undefined for a stored name, and for `app/NAME`. */
export function givenNameIn(word: string): { readonly app?: string; readonly title: string } | undefined {
  const text = nameOfKind('Volume', word) ?? word;
  if (!/[ /]/.test(text) || /^apps?\/[^/]+$/i.test(text)) return undefined; // A1
  const [, app, title] = /^([a-z0-9-]+)[ /](.+)$/s.exec(text) ?? [];
  return app === undefined || title === undefined ? { title: text } : { app, title };
}

/** The stored name. Throws `USAGE` (A2), and `NOT_FOUND` unless `word` is a stored name, whose volume may have only backups. */
export async function findVolume(client: OrionClient, word: string): Promise<string> {
  const given = givenNameIn(word);
  if (given === undefined) return nameOfKind('Volume', word) ?? word;
  const { app, title } = given;
  const volumes = await listItems(client, 'volumes');
  const names = new VolumeNames(volumes);
  const listed = (found: readonly string[]): string =>
    volumes
      .filter(({ metadata }) => found.includes(metadata.name))
      .slice(0, candidatesMax)
      .map((one) => `\n  ${names.of(one.metadata.name)}  (${summaryOf(one)})`)
      .join('');
  const found = names.matching(app, title);
  const candidates = new Set([...found, ...names.pairOf(app, title)]);
  const [first] = found;
  if (first !== undefined && app !== undefined && candidates.size === 1) return first;
  if (first !== undefined) {
    const why = app === undefined ? 'lacks its app' : 'is ambiguous';
    throw new OrionError('USAGE', `"${word}" ${why}. Name one of these:${listed([...candidates])}`);
  }
  const own = app === undefined ? '' : listed(names.matching(app, undefined));
  const hint = own === '' ? ': see `orion get volumes`.' : `. The app has:${own}`;
  const former = app === undefined ? undefined : storedNameOf(app, title);
  const backups =
    former === undefined || volumes.some(({ metadata }) => metadata.name === former)
      ? ''
      : `\nIf it was deleted, \`orion volume history ${former}\` lists its backups.`;
  throw new OrionError('NOT_FOUND', `There is no volume "${word}"${hint}${backups}`);
}

/** The name that the import of a Compose file usually gives it. */
const storedNameOf = (app: string, title: string): string =>
  title.includes('/')
    ? volumeOfTitle(app, title.replace(/(?<=[^.])\/+$/, '').replace(':/', ' /'))
    : new Names(app).of(title);

const summaryOf = ({ status: { node, sizeBytes, usedBy } }: Volume): string =>
  [
    node === undefined
      ? 'no data'
      : `${sizeBytes === undefined ? 'data' : formatBytes(sizeBytes)} on ${node}`,
    usedBy.length === 0 ? 'unused' : `used by ${usedBy.join(', ')}`,
  ].join(', ');

/** Splits `NAME[:PATH]`. A title may have a colon of its own, as in `photos db:/data`. */
export async function splitPath(
  client: OrionClient,
  word: string,
): Promise<readonly [name: string, path: string | undefined]> {
  const parts = word.split(':');
  const nameAt = (count: number): string => parts.slice(0, count).join(':');
  let count = 1;
  if (parts.length > 1 && givenNameIn(nameAt(1)) !== undefined) {
    const names = new VolumeNames(await listItems(client, 'volumes'));
    const prefixes = parts.map((_, at) => givenNameIn(nameAt(at + 1)));
    count = Math.max(
      1,
      1 + prefixes.findLastIndex((one) => one && names.matching(one.app, one.title).length > 0),
    );
  }
  return [nameAt(count), count < parts.length ? parts.slice(count).join(':') : undefined];
}
