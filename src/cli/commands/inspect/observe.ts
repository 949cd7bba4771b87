// Lists objects, then watches from that version, so that no change is missed.
//
// O1. The first list is linearizable: it includes the caller's own writes.
// O2. A change older than the known version of its object is ignored.

import type { OrionClient } from '../../../client/index.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { type Collection, collectionOf, type Collections, type ObjectKind } from '../../../model/kinds.ts';
import { namePattern } from '../../../model/names.ts';
import type { OrionObject } from '../../../model/objects.ts';
import { Outages } from '../../output/outages.ts';

export type ObjectSource = Pick<OrionClient, 'listAll' | 'watch'>;

type ObjectOf<K extends ObjectKind> = Extract<OrionObject, { kind: K }>;

/** A cache of objects, by kind and name. */
export class Objects {
  readonly #byKind = new Map<string, Map<string, OrionObject>>();

  get<K extends ObjectKind>(kind: K, name: string): ObjectOf<K> | undefined {
    return this.#byKind.get(kind)?.get(name) as ObjectOf<K> | undefined;
  }

  of<K extends ObjectKind>(kind: K): readonly ObjectOf<K>[] {
    return [...(this.#byKind.get(kind)?.values() ?? [])] as ObjectOf<K>[];
  }

  put(object: OrionObject): void {
    const { kind, metadata } = object;
    const known = this.#byKind.get(kind) ?? new Map<string, OrionObject>();
    this.#byKind.set(kind, known);
    const before = known.get(metadata.name);
    if (before === undefined || isNewer(metadata, before.metadata)) known.set(metadata.name, object); // O2
  }

  delete({ kind, metadata }: OrionObject): void {
    this.#byKind.get(kind)?.delete(metadata.name);
  }

  clear(): void {
    this.#byKind.clear();
  }
}

type Versioned = Pick<OrionObject['metadata'], 'resourceVersion'>;

const isNewer = (a: Versioned, b: Versioned): boolean =>
  Number(a.resourceVersion) > Number(b.resourceVersion);

/** Undefined if there is no such object. */
export async function findObject<C extends Collection>(
  client: OrionClient,
  collection: C,
  name: string,
): Promise<Collections[C] | undefined> {
  if (!namePattern.test(name)) return undefined;
  try {
    return await client.get(collection, name);
  } catch (error) {
    if (isOrionError(error, 'NOT_FOUND')) return undefined;
    throw error;
  }
}

/** All objects of `kinds` as they are now (O1), each kind at its own index. */
export async function objectsNow(client: ObjectSource, kinds: readonly ObjectKind[]): Promise<Objects> {
  return (await listed(client, kinds)).objects;
}

/** Yields the objects of `kinds` now and after each change, until `signal` aborts. `say` reports outages. */
export async function* observe(
  client: ObjectSource,
  kinds: readonly ObjectKind[],
  options: { readonly signal: AbortSignal; readonly say: (text: string) => void },
): AsyncGenerator<Objects, void, undefined> {
  const { signal, say } = options;
  const { onPeer } = new Outages(say);
  const { objects, from } = await listed(client, kinds);
  yield objects;
  for await (const message of client.watch({ kinds, from, signal, onPeer })) {
    if (message.type === 'RESET') {
      objects.clear();
      for (const object of message.items) objects.put(object);
    } else if (message.type === 'CHANGE') {
      for (const { type, object } of message.changes) {
        if (type === 'DELETED') objects.delete(object);
        else objects.put(object);
      }
    } else continue;
    yield objects;
  }
}

async function listed(
  client: ObjectSource,
  kinds: readonly ObjectKind[],
): Promise<{ readonly objects: Objects; readonly from: string }> {
  const objects = new Objects();
  let from: string | undefined;
  for (const kind of kinds) {
    const { items, resourceVersion } = await client.listAll(collectionOf(kind));
    from ??= resourceVersion; // Watch from the oldest version; repeated changes are ignored (O2).
    for (const item of items) objects.put(item);
  }
  return { objects, from: from ?? '0' };
}
