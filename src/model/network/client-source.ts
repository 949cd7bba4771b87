// Which replicas see the source address that the proxy connects from (K1 of src/proxy/loopback.ts).

import type { Workload } from '../objects.ts';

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
