// Resolves what a row belongs to, such as the service of a replica, through the `owner` of each descriptor.

import type { Ref } from '../model/refs.ts';
import { objectOf, type World } from '../model/world.ts';
import { kindView } from './list.ts';

/** `ref` itself, then its owner, then the owner of that. */
export function withOwners(world: World, ref: Ref | undefined): readonly Ref[] {
  if (ref === undefined) return [];
  if (ref.kind === 'Revision') return [ref, { kind: 'Service', name: ref.name }];
  const object = objectOf(world, ref);
  return [ref, ...withOwners(world, object && kindView(object.kind).owner?.(object, world))];
}

/** The first of {@link withOwners} that has one of `kinds`. */
export const closest = (
  world: World,
  ref: Ref | undefined,
  ...kinds: readonly Ref['kind'][]
): Ref | undefined => withOwners(world, ref).find(({ kind }) => kinds.includes(kind));
