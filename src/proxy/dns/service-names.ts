// Resolves service names: `web.orion` is the loopback address of the service `web`, and `_http._tcp.web.orion` gives the number
// of its port `http`.

import type { Answer } from 'dns-packet';
import { addressOfService, serviceZone as zone } from '../../model/network/service-address.ts';
import type { NetworkTable } from '../table.ts';
import { type Question, rcodes, type Reply } from './messages.ts';

/** In seconds; short, because services come and go. */
const ttl = 5;

const types = { a: 1, soa: 6, aaaa: 28, srv: 33, any: 255 } as const;

interface ServiceNamesOptions {
  readonly table: Pick<NetworkTable, 'get'>;
  /** Whether this proxy takes TCP connections for a published port at `::1`. */
  readonly isOpenOnIpv6: (port: number) => boolean;
  /** Whether the machine translates the other numbers of ports (`aliases`), which it does only for IPv4. */
  readonly isRouted: boolean;
}

const soa: Answer = {
  type: 'SOA',
  name: zone,
  ttl,
  data: {
    mname: `ns.${zone}`,
    rname: `nobody.${zone}`,
    serial: 1,
    refresh: 3_600,
    retry: 600,
    expire: 86_400,
    minimum: ttl, // the TTL of negative responses
  },
};

/** Undefined for a name outside the service domain. */
export function resolveService(question: Question, options: ServiceNamesOptions): Reply | undefined {
  const labels = question.name.split('.');
  if (labels.at(-1) !== zone) return undefined;
  const answers = recordsOf(labels.slice(0, -1), question.type, options);
  if (answers === undefined) return { rcode: rcodes.noName, isAuthoritative: true, authorities: [soa] };
  const found = { rcode: rcodes.ok, isAuthoritative: true } as const;
  if (answers.length === 0) return { ...found, authorities: [soa] };
  const targets = answers.flatMap((answer) => (answer.type === 'SRV' ? [answer.data.target] : []));
  const additionals = [...new Set(targets)].map((target) => addressRecord(target));
  return { ...found, answers, additionals };
}

/** The records of `type`; undefined if the name does not exist. */
function recordsOf(
  labels: readonly string[],
  type: number,
  { table, isOpenOnIpv6, isRouted }: ServiceNamesOptions,
): readonly Answer[] | undefined {
  const service = labels.at(-1);
  if (service === undefined) return type === types.soa || type === types.any ? [soa] : [];
  const ports = table.get('service', service)?.ports;
  if (ports === undefined) return undefined;
  const name = `${service}.${zone}`;
  if (labels.length === 1) {
    if (type === types.a || type === types.any) return [addressRecord(name)];
    const isOnIpv6 =
      ports.length > 0 &&
      ports.every(
        ({ protocol, port, publish, aliases }) =>
          protocol === 'tcp' &&
          publish === port &&
          (!isRouted || aliases === undefined) &&
          isOpenOnIpv6(port),
      );
    return type === types.aaaa && isOnIpv6 ? [{ type: 'AAAA', name, ttl, data: '::1' }] : [];
  }
  const [protocol, portName, ...others] = labels.slice(0, -1).toReversed();
  const ofProtocol = ports.filter((port) => `_${port.protocol}` === protocol);
  if (portName === undefined) return ofProtocol.length === 0 ? undefined : [];
  const port = ofProtocol.find((one) => `_${one.name}` === portName);
  if (port === undefined || others.length > 0) return undefined;
  if (type !== types.srv && type !== types.any) return [];
  const data = { port: port.port, target: name, priority: 0, weight: 0 };
  return [{ type: 'SRV', name: `${portName}.${protocol}.${name}`, ttl, data }];
}

/** `name` is, for example, web.orion. */
const addressRecord = (name: string): Answer => ({
  type: 'A',
  name,
  ttl,
  data: addressOfService(name.slice(0, -zone.length - 1)),
});
