// Which replicas see their clients, and which see the source address that the proxy connects from (K1 of src/proxy/loopback.ts).

import type { ServiceSpec, Workload } from '../objects.ts';

/** A container on a bridge sees its gateway instead, and engines forward only connections from 127.0.0.1 to it. */
export function sharesLoopback({
  runtime,
  container,
  app,
  ports,
}: Pick<Workload, 'runtime' | 'container' | 'app' | 'ports'>): boolean {
  if (runtime !== 'container') return true;
  if (container?.network !== undefined) return container.network === 'host';
  return app === undefined && ports.every(({ target }) => target === undefined);
}

/** Whether the kernel can carry its published ports: it has one container on a bridge, so there is nothing to balance or to wake. */
export const hasOneContainer = (spec: ServiceSpec): boolean =>
  spec.replicas === 1 &&
  spec.scale === undefined &&
  spec.container?.network === undefined &&
  !sharesLoopback(spec);
