// Resolves the apps that a command line names: `app/NAME`, or a plain name that means nothing else to the command.

import type { OrionClient } from '../client/index.ts';
import { isOrionError, OrionError } from '../lib/errors.ts';
import { type AppMember, type AppMembers, appNamed, appNamesOf } from '../model/apps.ts';
import { collectionOf, type ObjectKind } from '../model/kinds.ts';
import { namePattern } from '../model/names.ts';
import { nearest } from '../views/nearest.ts';
import { listIfKnown } from './connection/endpoints.ts';

/** `photos` for `app/photos`; undefined for any other form. */
export const appNameIn = (text: string): string | undefined => /^apps?\/([^/]+)$/i.exec(text)?.[1];

/** The members of all apps. */
export async function readMembers(client: OrionClient): Promise<readonly AppMember[]> {
  return [...(await client.listAll('services')).items, ...(await listIfKnown(client, 'jobs'))];
}

/** Throws `NOT_FOUND`. */
export async function readApp(client: OrionClient, name: string): Promise<AppMembers> {
  const all = await readMembers(client);
  const app = appNamed(name, all);
  if (app !== undefined) return app;
  const meant = all.find(({ metadata }) => metadata.name === name)?.metadata.owner;
  const near = meant ?? nearest(name, appNamesOf(all));
  const hint = near === undefined ? ': orion get apps lists them.' : `; did you mean app/${near}?`;
  throw new OrionError('NOT_FOUND', `There is no app "${name}"${hint}`);
}

/**
 * The app that `text` names, for a command that also takes objects of `kinds`. Such an object wins over an app of the same plain
 * name. Returns undefined if `text` is not an app. Throws `NOT_FOUND` for `app/NAME` without such an app, and for a plain name that
 * is only close to that of an app.
 */
export async function findApp(
  client: OrionClient,
  text: string,
  kinds: readonly [ObjectKind, ...ObjectKind[]],
): Promise<AppMembers | undefined> {
  const name = appNameIn(text);
  if (name !== undefined) return readApp(client, name);
  if (!namePattern.test(text)) return undefined;
  for (const kind of kinds) if (await exists(client, kind, text)) return undefined;
  const all = await readMembers(client);
  const app = appNamed(text, all);
  if (app !== undefined) return app;
  const names = appNamesOf(all);
  const others = all.filter(({ kind }) => kinds.includes(kind)).map(({ metadata }) => metadata.name);
  const near = nearest(text, [...names, ...others]);
  if (near === undefined || near === text || others.includes(near)) return undefined;
  const missing = `There is no ${kinds[0].toLowerCase()} "${text}"`;
  throw new OrionError('NOT_FOUND', `${missing}; did you mean app/${near}?`);
}

async function exists(client: OrionClient, kind: ObjectKind, name: string): Promise<boolean> {
  try {
    await client.get(collectionOf(kind), name);
    return true;
  } catch (error) {
    if (isOrionError(error, 'NOT_FOUND')) return false;
    throw error;
  }
}
