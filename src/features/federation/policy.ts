// The role and the routes that a hub has on its member: those whose entries say `linked`. Every other route is refused, whatever the role.
// The member enforces this (src/server/api/linked.ts). The hub checks too, so that the body of a refused request does not leave it.

import { includes } from '../../model/security/roles.ts';
import { type LinkedCaller, notLinked } from '../../server/api/linked.ts';
import type { Route } from '../../server/api/spec/route.ts';
import type { HubCaller } from './link.ts';
import type { Hub } from './schema.ts';

/** `target` is the path and query that the hub would send. Throws FORBIDDEN. */
export function assertTarget(routes: readonly Route[], method: string, target: string): void {
  const wanted = method === 'HEAD' ? 'GET' : method;
  const [path = ''] = target.split('?', 1);
  const parts = path.split('/');
  const allows = (route: Route): boolean =>
    route.linked === true && route.method.toUpperCase() === wanted && matches(route.path.split('/'), parts);
  if (!routes.some(allows)) throw notLinked();
}

const matches = (pattern: readonly string[], parts: readonly string[]): boolean =>
  pattern.length === parts.length &&
  parts.every((part, at) =>
    pattern[at]?.startsWith('{') === true ? /^[^#]+$/.test(part) : part === pattern[at],
  );

/** Token names have no slash, so a hub cannot pose as a user of this cluster. */
export const linkedCallerOf = (
  { metadata, spec: { allow } }: Hub,
  { name, role }: HubCaller,
): LinkedCaller => ({
  address: `hub/${metadata.name}`,
  name: `hub/${metadata.name}/${name}`,
  role: includes(role, allow) ? allow : role,
});
