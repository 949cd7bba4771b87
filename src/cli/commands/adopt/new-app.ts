// Watches the app that replaces a project: whether a client can have reached it, and whether it has stopped.

import type { OrionClient } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import { appNameOf } from '../../../model/apps.ts';
import { hasLan } from '../../../model/network/lan.ts';
import { servicePorts } from '../../../model/network/published-ports.ts';
import { joinsEngine } from '../../../model/network/shared-networks.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import { joinedServiceOf, sharesPorts } from '../../../model/services/container-options.ts';
import { isReady } from '../../../model/services/replica.ts';
import { observe, type Objects } from '../inspect/observe.ts';

const replicasOf = ({ metadata }: Service, objects: Objects): readonly Assignment[] =>
  objects.of('Assignment').filter(({ spec }) => spec.service === metadata.name);

const servicesOf = (app: string, objects: Objects): readonly Service[] =>
  objects.of('Service').filter((one) => appNameOf(one) === app);

/** An app that is being adopted gets clients only once it is ready, except on the networks of the host, a LAN, the engine and another app. */
function isOpen(service: Service, objects: Objects): boolean {
  const { metadata, spec } = service;
  const replicas = replicasOf(service, objects);
  const owner = objects.get('Service', joinedServiceOf(spec.container?.network) ?? '');
  // Clients reach it only through that service.
  if (owner !== undefined && appNameOf(owner) === appNameOf(service)) return false;
  if (sharesPorts(spec) || joinsEngine(spec) || hasLan(spec)) return replicas.length > 0;
  const isServed =
    spec.networks !== undefined ||
    servicePorts(spec).some(({ publish }) => publish !== undefined) ||
    objects.of('Route').some((route) => route.spec.service === metadata.name);
  return isServed && replicas.some(isReady);
}

/** Whether a client can have reached `app` before `signal` aborts. A gap in the watch counts as that. */
export async function watchForClients(
  client: OrionClient,
  app: string,
  signal: AbortSignal,
): Promise<boolean> {
  let hasGap = false;
  const say = (): void => void (hasGap = true);
  try {
    for await (const objects of observe(client, ['Service', 'Assignment', 'Route'], { signal, say }))
      if (servicesOf(app, objects).some((one) => isOpen(one, objects))) return true;
    return hasGap;
  } catch {
    return hasGap || !signal.aborted;
  }
}

const hasEnded = ({ spec, status }: Assignment): boolean =>
  spec.desired !== 'running' && (status.state === 'exited' || status.state === 'failed');

/** Resolves once none of its containers runs. Throws TIMEOUT. */
export async function stopAndWait(client: OrionClient, app: string, timeoutMs: number): Promise<void> {
  await client.stopApp(app);
  const options = { signal: AbortSignal.timeout(timeoutMs), say: (): void => {} };
  for await (const objects of observe(client, ['Service', 'Assignment'], options))
    if (servicesOf(app, objects).every((one) => replicasOf(one, objects).every(hasEnded))) return;
  throw new OrionError('TIMEOUT', `app/${app} has not stopped yet`);
}
