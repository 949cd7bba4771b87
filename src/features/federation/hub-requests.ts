// The rights of a hub's users on a member.

import { includes } from '../../model/security/roles.ts';
import type { LinkedCaller } from '../../server/api/linked.ts';
import type { HubCaller } from './link.ts';
import { assertRoute } from './policy.ts';
import type { Hub } from './schema.ts';

/** Token names have no slash, so a hub cannot pose as a user of this cluster. */
export const linkedCallerOf = (
  { metadata, spec: { allow } }: Hub,
  { name, role }: HubCaller,
): LinkedCaller => ({
  address: `hub/${metadata.name}`,
  name: `hub/${metadata.name}/${name}`,
  role: includes(role, allow) ? allow : role,
  assertRoute,
});
