// Resolves the apps that a command line names: `app/NAME`, or a plain name that means nothing else to the command.

import type { OrionClient } from '../client/index.ts';
import { isOrionError, OrionError } from '../lib/errors.ts';
import { type AppMember, type AppMembers, appNamed, appNamesOf } from '../model/apps.ts';
import { collectionOf, type ObjectKind } from '../model/kinds.ts';
import { namePattern } from '../model/names.ts';
import { nearest } from '../views/nearest.ts';
import { findObject } from './commands/inspect/observe.ts';
import { listItems } from './connection/endpoints.ts';
import { parseName } from './kinds.ts';

type Kinds = readonly [ObjectKind, ...ObjectKind[]];

/** `photos` for `app/photos`; undefined for any other form. */
export const appNameIn = (text: string): string | undefined => /^apps?\/([^/]+)$/i.exec(text)?.[1];

/** The members of all apps. */
export async function readMembers(client: OrionClient): Promise<readonly AppMember[]> {
  return [...(await listItems(client, 'services')), ...(await listItems(client, 'jobs'))];
}

/** The app of the member called `name`, or else the one with a similar name. */
export const appNear = (name: string, all: readonly AppMember[]): string | undefined =>
  all.find(({ metadata }) => metadata.name === name)?.metadata.owner ?? nearest(name, appNamesOf(all));

/** Throws `NOT_FOUND`. */
export async function readApp(client: OrionClient, name: string): Promise<AppMembers> {
  const all = await readMembers(client);
  const app = appNamed(name, all);
  if (app !== undefined) return app;
  const near = appNear(name, all);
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
  kinds: Kinds,
): Promise<AppMembers | undefined> {
  const name = appNameIn(text);
  if (name !== undefined) return readApp(client, name);
  if (!namePattern.test(text)) return undefined;
  for (const kind of kinds)
    if ((await findObject(client, collectionOf(kind), text)) !== undefined) return undefined;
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

/** Runs `asObject`, unless `text` names an app as in {@link findApp}. For an existing object, it makes no extra request. */
export async function orApp<T>(
  client: OrionClient,
  { text, kinds = ['Service'] }: { readonly text: string; readonly kinds?: Kinds },
  asObject: () => Promise<T>,
  asApp: (app: AppMembers) => Promise<T>,
): Promise<T> {
  const name = appNameIn(text);
  if (name !== undefined) return asApp(await readApp(client, name));
  try {
    return await asObject();
  } catch (error) {
    const app = isOrionError(error, 'NOT_FOUND') ? await findApp(client, text, kinds) : undefined;
    if (app === undefined) throw error;
    return asApp(app);
  }
}

/** Sorts `given` into apps and services. Throws `NOT_FOUND` unless all exist. */
export async function findTargets(
  client: OrionClient,
  given: readonly string[],
): Promise<{ readonly apps: readonly AppMembers[]; readonly services: readonly string[] }> {
  const apps = new Map<string, AppMembers>();
  const services = new Set<string>();
  for (const text of given) {
    await orApp<unknown>(
      client,
      { text, kinds: ['Service', 'Job'] },
      async () => services.add((await client.get('services', parseName('Service', text))).metadata.name),
      async (app) => apps.set(app.name, app),
    );
  }
  return { apps: [...apps.values()], services: [...services] };
}

/** For the commands that take `KIND NAME` or `KIND/NAME`: the name, if the kind is `app`. Throws `USAGE`. */
export function appNameOfTarget(kind: string, name: string | undefined): string | undefined {
  const [match, inKind] = /^apps?(?:\/(.*))?$/i.exec(kind) ?? [];
  if (match === undefined) return undefined;
  if (inKind !== undefined && name !== undefined)
    throw new OrionError('USAGE', `"${kind}" already includes a name: remove "${name}"`);
  const given = inKind ?? name ?? '';
  if (given === '') throw new OrionError('USAGE', 'name the app, as in app/NAME: orion get apps lists them');
  return given;
}
