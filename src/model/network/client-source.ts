// Which replicas are on the network of their node: which see their clients, and which see the source address that the proxy connects from (K1 of src/proxy/loopback.ts).

import type { ServiceSpec, Workload } from '../objects.ts';

type Program = Pick<Workload, 'runtime' | 'container' | 'app'> & { readonly ports?: readonly unknown[] };

/** A container outside an app that names neither a port nor a network. Below level 6, it is on the network of its node. */
export const isPortless = ({ runtime, container, app, ports = [] }: Program): boolean =>
  runtime === 'container' && app === undefined && container?.network === undefined && ports.length === 0;

export const onNodeNetwork = <T extends Program>(program: T): T => ({
  ...program,
  container: { ...program.container, network: 'host' },
});

/** `workload` with the network that its level implies. */
export const withFormerNetwork = (workload: Workload): Workload =>
  (workload.level ?? 0) < 6 && isPortless(workload) ? onNodeNetwork(workload) : workload;

/** A container on a bridge sees its gateway instead, and engines forward only connections from 127.0.0.1 to it. */
export function sharesLoopback({
  runtime,
  container,
  app,
  ports,
}: Pick<Workload, 'runtime' | 'container' | 'app' | 'ports'>): boolean {
  if (runtime !== 'container') return true;
  if (container?.network !== undefined) return container.network === 'host';
  return app === undefined && ports.length > 0 && ports.every(({ target }) => target === undefined);
}

/** Whether the kernel can carry its published ports: it has one container on a bridge, so there is nothing to balance or to wake. */
export const hasOneContainer = (spec: ServiceSpec): boolean =>
  spec.replicas === 1 &&
  spec.scale === undefined &&
  spec.container?.network === undefined &&
  !sharesLoopback(spec);
