// Decides when a client outside its app can have connected to a service. Until then, a rollback of its data
// loses no writes, so apply uses this to decide whether a failed update may roll back (U4 of ../schema.ts).
// Pure.

import { appNameOf, type AppMember } from '../../../model/apps.ts';
import { hasLan } from '../../../model/network/lan.ts';
import { servicePorts } from '../../../model/network/published-ports.ts';
import { joinsEngine, wantedNames } from '../../../model/network/shared-networks.ts';
import type { Service } from '../../../model/objects.ts';
import { secretsOf } from '../../../model/security/secret-references.ts';
import { settingsOf } from '../../../model/services/references.ts';
import type { Rows } from '../../../server/state/rows.ts';

/** When a replica may have such a client: as soon as it is placed, once the proxies get it, or never. */
export function whenExposed(service: Service, rows: Rows): 'placed' | 'ready' | undefined {
  const { spec } = service;
  if (spec.container?.network === 'host' || hasLan(spec) || spec.ports.some(({ port }) => port !== undefined))
    return 'placed';
  const isExposed = isReachable(service, rows);
  return isExposed ? 'ready' : undefined;
}

/** A port that is only declared counts if a route or another app leads to it. */
function isReachable(service: Service, rows: Rows): boolean {
  const { metadata, spec } = service;
  if (spec.model !== undefined || joinsEngine(spec)) return true;
  if (servicePorts(spec).some(({ publish }) => publish !== undefined)) return true;
  const others = [...rows.all('service'), ...rows.all('job')].filter(
    (one) => appNameOf(one) !== appNameOf(service),
  );
  if (others.some((one) => sharesNetwork(one, service))) return true;
  if (spec.ports.length === 0) return false;
  const isRouted = rows
    .all('route')
    .some(({ spec: route }) =>
      [route.service, route.canary?.service, route.forwardAuth?.service].includes(metadata.name),
    );
  return isRouted || others.some((one) => mayCall(one, metadata.name, rows));
}

function sharesNetwork(other: AppMember, { metadata, spec }: Service): boolean {
  const networks = new Set(wantedNames(metadata.name, spec).map(({ network }) => network));
  return (
    other.kind === 'Service' &&
    wantedNames(other.metadata.name, other.spec).some(({ network }) => networks.has(network))
  );
}

/**
 * Whether `other` names the service `name`. Secrets cannot be read here, and often hold the address of a database. So each program
 * with a secret counts, unless it is a member of an app with a network of its own.
 */
function mayCall({ spec }: AppMember, name: string, rows: Rows): boolean {
  if (spec.dependsOn?.includes(name) === true) return true;
  if (spec.app === undefined && secretsOf(spec).size > 0) return true;
  const settings = [...settingsOf(spec)].map((one) => rows.get('setting', one)?.spec.data ?? '');
  return [JSON.stringify(spec), ...settings].some((text) => text.includes(`${name}.orion`));
}
