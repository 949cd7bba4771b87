// The role that an action needs on one object. The peers say which objects need more than usual; the UIs do not work that out.

import { includes, type Role } from '../../model/security/roles.ts';
import type { Ability } from '../../protocol/api/restrictions.ts';
import type { Ref } from './refs.ts';
import type { World } from './world.ts';

/** Replicas and runs need what their service or job needs. */
function programOf(world: World, ref: Ref): Ref {
  const replica = ref.kind === 'Assignment' ? world.assignments.get(ref.name)?.spec : undefined;
  if (replica !== undefined) {
    const run = replica.workload.run?.name;
    return run === undefined
      ? { kind: 'Service', name: replica.service }
      : programOf(world, { kind: 'Run', name: run });
  }
  if (ref.kind === 'Run') return { kind: 'Job', name: world.objects.Run.get(ref.name)?.spec.job ?? '' };
  return ref.kind === 'Revision' ? { kind: 'Service', name: ref.name } : ref;
}

/** Undefined if none of `refs` needs more than the user has. */
export function raisedRole(world: World, refs: readonly Ref[], ability: Ability): Role | undefined {
  const needed = refs.flatMap((ref) => {
    const { kind, name } = programOf(world, ref);
    return world.restrictions?.get(`${kind}/${name}`)?.[ability] ?? [];
  });
  return needed.find((one) => needed.every((other) => includes(one, other)));
}

/** For an action of a kind. Undefined: it only reads, and any role may. */
export function neededRole(
  world: World,
  refs: readonly Ref[],
  { role, ability = role && 'change' }: { readonly role?: Role; readonly ability?: Ability | undefined },
): Role | undefined {
  return (ability && raisedRole(world, refs, ability)) ?? role;
}
