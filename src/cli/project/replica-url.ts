// The URL of one replica, for a service that has neither a route nor a published port.

import { schemeOf } from '../../model/network/port-schemes.ts';
import { servicePorts } from '../../model/network/published-ports.ts';
import type { Service } from '../../model/objects.ts';
import { isReady } from '../../model/services/replica.ts';
import { originOf } from '../../views/apps/endpoints.ts';
import type { Objects } from '../commands/inspect/observe.ts';
import { isLocalAddress } from '../connection/endpoints.ts';

/** Undefined unless this machine reaches the first port of a ready replica. */
export function replicaUrl(service: Service, objects: Objects): string | undefined {
  const [port] = servicePorts(service.spec);
  if (port === undefined) return undefined;
  const replicas = objects
    .of('Assignment')
    .filter((one) => one.spec.serviceUid === service.metadata.uid && isReady(one))
    .flatMap(({ spec, status }) => {
      const node = objects.get('Node', spec.node)?.status;
      const number = status.ports[port.name];
      return node?.state === 'ready' && number !== undefined ? { address: node.address, number } : [];
    });
  // An engine maps the `target` of a container to the loopback address of its node.
  const isMapped = port.target !== undefined;
  const chosen =
    replicas.find(({ address }) => isLocalAddress(address)) ?? (isMapped ? undefined : replicas[0]);
  return chosen && originOf(schemeOf(port), isMapped ? '127.0.0.1' : chosen.address, chosen.number);
}
