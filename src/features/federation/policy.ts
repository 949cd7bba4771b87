// The role and the routes that a hub has on its member. Every other route is refused, whatever the role.
// The member enforces this. The hub checks too, so that the body of a refused request does not leave it.

import { OrionError } from '../../lib/errors.ts';
import { includes } from '../../model/security/roles.ts';
import type { LinkedCaller } from '../../server/api/linked.ts';
import type { HubCaller } from './link.ts';
import type { Hub } from './schema.ts';

/** Each has `GET /api/COLLECTION` and `GET /api/COLLECTION/NAME`. */
const collections = `addresses alerts archives assignments backups backuptargets certificates channels clusters events hubs images jobs
  modelusages nodes plugins queues releases repositories routes runs secrets services settings silences upgrades volumes`;

/** Paths below `/api/`, with `*` for a parameter. */
const pathsByMethod = {
  GET: `${collections.replaceAll(/\w+/g, '$& $&/*')}
    audit cluster cluster/stats openapi.json operations/* rebalance security usage watch whoami
    archives/*/content assignments/*/metrics files/*/upload jobs/*/logs runs/*/logs volumes/*/history
    nodes/*/loss nodes/*/usage queues/*/dead queues/*/messages queues/*/next
    services/*/logs services/*/revisions services/*/tunnel services/*/usage`,
  POST: `apply deploy images silences archives/*/copies jobs/*/run jobs/*/unbind
    assistant/chat assistant/facts assistant/prompt
    queues/*/batch queues/*/messages queues/*/messages/*/extend queues/*/messages/*/release queues/*/requeue
    repositories/*/pause repositories/*/plan repositories/*/resume repositories/*/retry repositories/*/sync
    services/*/move services/*/restart services/*/rollout services/*/scale
    services/*/start services/*/stop services/*/unbind services/*/undo
    volumes/*/accept volumes/*/backup volumes/*/copy volumes/*/failover volumes/*/move volumes/*/restore volumes/*/test
    volumes/*/verify`,
  PUT: 'archives/*/content repositories/* secrets/* settings/*',
  DELETE: `alerts/* certificates/* images/* jobs/* repositories/* routes/* runs/* secrets/* services/* settings/* silences/*
    queues/* queues/*/dead queues/*/messages/* volumes/* volumes/*/history/*`,
};

const allowed = Object.entries(pathsByMethod).flatMap(([method, paths]) =>
  paths.split(/\s+/).map((path) => `${method} /api/${path}`),
);

const allowedTargets = new RegExp(
  `^(${allowed.join('|').replaceAll('.', '\\.').replaceAll('*', '[^/?#]+')})(\\?|$)`,
);

const refusal = (): OrionError =>
  new OrionError(
    'FORBIDDEN',
    'A link carries no administration, tokens, keys, backups or volume exports. Log in to that cluster itself for this request.',
  );

/** `route`: the pattern that the member's router matched, so that no spelling of a path matters. Throws FORBIDDEN. */
function assertRoute(method: string, route: string): void {
  if (!allowed.includes(`${method} ${route.replaceAll(/:\w+/g, '*')}`)) throw refusal();
}

/** `target`: the path and query that the hub would send. Throws FORBIDDEN. */
export function assertTarget(method: string, target: string): void {
  if (!allowedTargets.test(`${method === 'HEAD' ? 'GET' : method} ${target}`)) throw refusal();
}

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
