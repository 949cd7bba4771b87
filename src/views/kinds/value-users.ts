// The objects that use a secret or a setting.

import type { OrionObject } from '../../model/objects.ts';
import { secretUsesIn } from '../../model/security/secret-uses.ts';
import { settingsOf } from '../../model/services/references.ts';
import { refOf, refText } from '../model/refs.ts';
import type { World } from '../model/world.ts';

export type ValueKind = 'Secret' | 'Setting';

/** The settings of the cluster are YAML, whose parser would double the size of the dashboard's first view. */
const secretKeys = /^[^#\n]*?\b(?:secret|clientSecret)["']?:\s*["']?([\w.-]+)/gm;

function secretsUsedBy(object: OrionObject): readonly string[] {
  if (object.kind !== 'Setting') return secretUsesIn(object).map(({ secret }) => secret);
  if (!/^orion-(ai|dns|oidc|otel)$/.test(object.metadata.name)) return [];
  return Array.from(object.spec.data.matchAll(secretKeys), ([, name = '']) => name);
}

function settingsUsedBy(object: OrionObject, world: World): readonly string[] {
  if (object.kind !== 'Service' && object.kind !== 'Job') return [];
  const hooks =
    object.kind === 'Job' ? (object.spec.triggers ?? []).flatMap(({ secret }) => secret ?? []) : [];
  return [...settingsOf(object.spec), ...hooks.filter((name) => !world.objects.Secret.has(name))];
}

/** Every row of a list asks in every frame. */
const known = new WeakMap<World, { readonly version: number; readonly users: Map<string, Set<string>> }>();

function usersIn(world: World): ReadonlyMap<string, ReadonlySet<string>> {
  const last = known.get(world);
  if (last?.version === world.version) return last.users;
  const users = new Map<string, Set<string>>();
  for (const object of Object.values(world.objects).flatMap((all) => Array.from<OrionObject>(all.values()))) {
    const user = object.kind === 'Service' ? object.metadata.name : refText(refOf(object));
    const keys = [
      ...secretsUsedBy(object).map((name) => `Secret/${name}`),
      ...settingsUsedBy(object, world).map((name) => `Setting/${name}`),
    ];
    for (const key of keys) users.set(key, (users.get(key) ?? new Set<string>()).add(user));
  }
  known.set(world, { version: world.version, users });
  return users;
}

/** `web, job/backup`. Empty if nothing uses it. */
export const usersText = (world: World, kind: ValueKind, name: string): string =>
  [...(usersIn(world).get(`${kind}/${name}`) ?? [])].sort().join(', ');
