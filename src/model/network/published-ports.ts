// Ports of services that the proxy of every node listens on: `publish` of a manifest's ports.
//
// P1. A manifest sets it on each port. A stored service keeps it separately, by port name, because it is not part of
//     the workload: changing it replaces no replica and creates no revision.
//
// This file does not load zod, because the CLI uses it at startup.

import type { ServiceSpec } from '../objects.ts';
import { canonicalAddress } from './listening-address.ts';
import { includesPort, type Listening, rangeObstacle, spanText } from './port-ranges.ts';

type Stored = Pick<ServiceSpec, 'ports' | 'publish'>;

interface Written {
  readonly name: string;
  /** Fixed on the node of each replica. */
  readonly port?: number | undefined;
  /** In its container. */
  readonly target?: number | undefined;
  /** On every node. */
  readonly publish?: number | undefined;
  /** The number of ports in a range that begins at `publish` and at `target`. Absent: 1. */
  readonly count?: number | undefined;
  readonly protocol?: 'tcp' | 'udp' | undefined;
  /** Restricts `publish` to one address. */
  readonly address?: string | undefined;
  /** Part of the workload, because the program must expect it. */
  readonly proxyProtocol?: boolean | undefined;
}

export type ServicePort = Written & { readonly protocol: 'tcp' | 'udp' };

/** The full definition of each port of a service. */
export const servicePorts = ({ ports, publish }: Stored): readonly ServicePort[] =>
  ports.map(({ name, port, target, proxyProtocol }) => {
    const published = publish !== undefined && Object.hasOwn(publish, name) ? publish[name] : undefined;
    const { port: number, count, protocol = 'tcp', address } = published ?? {};
    return { name, port, target, publish: number, count, protocol, address, proxyProtocol };
  });

/** The ports that every node listens on for `ports`. */
export const listeningOf = (ports: readonly Omit<Written, 'name'>[]): readonly Listening[] =>
  ports.flatMap(({ publish: port, count, protocol, address }) =>
    port === undefined ? [] : [{ port, count, protocol, address }],
  );

/** Whether `number` is the published port, or is in the published range. */
export const publishes = ({ publish, count }: Pick<Written, 'publish' | 'count'>, number: number): boolean =>
  publish !== undefined && includesPort({ port: publish, count }, number);

/** Such as `8080` or `10000-20000`. Undefined if it is not published. */
export const publishedNumbers = ({
  publish,
  count,
}: Pick<Written, 'publish' | 'count'>): string | undefined =>
  publish === undefined ? undefined : spanText({ port: publish, count });

/** The names of the ports that expect the PROXY protocol. Undefined if there are none. */
export function proxyProtocolPorts({ ports }: Pick<Stored, 'ports'>): string[] | undefined {
  const names = ports.filter(({ proxyProtocol }) => proxyProtocol).map(({ name }) => name);
  return names.length === 0 ? undefined : names;
}

/** The stored form, which omits defaults. */
export function storedPorts(written: readonly Written[]): Stored {
  const published = written.flatMap(({ name, publish: port, count, protocol, address }) => {
    const own = {
      ...(port !== undefined && { port }),
      ...(port !== undefined && count !== undefined && { count }),
      ...(protocol === 'udp' && { protocol }),
      ...(port !== undefined && address !== undefined && { address: canonicalAddress(address) ?? address }),
    };
    return Object.keys(own).length === 0 ? [] : [[name, own] as const];
  });
  return {
    ports: written.map(({ name, port, target, proxyProtocol }) => ({
      name,
      ...(port !== undefined && { port }),
      ...(target !== undefined && { target }),
      ...(proxyProtocol === true && { proxyProtocol }),
    })),
    ...(published.length > 0 && { publish: Object.fromEntries(published) }),
  };
}

/** The manifest form. */
export const writtenPorts = (stored: Stored): readonly Written[] => servicePorts(stored).map(writtenPort);

const writtenPort = ({
  name,
  port,
  target,
  publish,
  count,
  protocol,
  address,
  proxyProtocol,
}: ServicePort): Written => ({
  name,
  ...(port !== undefined && { port }),
  ...(target !== undefined && { target }),
  ...(proxyProtocol === true && { proxyProtocol }),
  ...(publish !== undefined && { publish }),
  ...(count !== undefined && { count }),
  ...(protocol === 'udp' && { protocol }),
  ...(address !== undefined && { address }),
});

/**
 * The published ports of a service that returns to `earlier`. Ports keep what is published `now`, and
 * returning ports regain their earlier number unless it `isTaken` by another service. A port on which the
 * replicas of `earlier` listen themselves is not published, nor is a range that they cannot serve.
 */
export function publishedAgain(
  now: ServiceSpec,
  earlier: ServiceSpec,
  isTaken: (port: Listening) => boolean,
): Stored['publish'] {
  const known = new Map(servicePorts(now).map((one) => [one.name, one]));
  const fixed = earlier.ports.flatMap(({ port }) => port ?? []);
  const returned = { ...earlier, replicas: now.replicas, everyNode: now.everyNode };
  const ports = servicePorts(earlier).map((before) => {
    const { publish, count, protocol, address } = known.get(before.name) ?? before;
    const isOpen =
      !fixed.some((port) => publishes({ publish, count }, port)) &&
      rangeObstacle(returned, { ...before, publish, count, address }) === undefined &&
      (known.has(before.name) || !listeningOf([before]).some(isTaken));
    return { name: before.name, count, protocol, address, publish: isOpen ? publish : undefined };
  });
  return storedPorts(ports).publish;
}
