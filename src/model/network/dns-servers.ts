// Recognises the services that are DNS servers for other machines. Loads without zod.

import type { Service, ServiceSpec } from '../objects.ts';
import { type ServicePort, servicePorts } from './published-ports.ts';

export const dnsPort = 53;

/** By the last part of their names. */
const dnsImages =
  /(?:^|\/)(?:pi-?hole(?:-unbound)?|adguard-?home|blocky|unbound|dnsmasq|bind9?|coredns|dns-server|dnscrypt-proxy|pdns-\w+(?:-\d+)?)(?:[:@][^/]*)?$/;

export interface Program extends Pick<ServiceSpec, 'container' | 'image'> {
  readonly ports?: readonly Pick<ServicePort, 'port' | 'publish' | 'target'>[] | undefined;
}

/** Clients reach its ports although it publishes none. */
const isOnLan = ({ container }: Program): boolean =>
  container?.network === 'host' || container?.lan !== undefined;

/** As far as its definition shows. */
export function declaresDns(program: Program): boolean {
  const isDirect = isOnLan(program);
  return (
    (isDirect && dnsImages.test(program.image ?? '')) ||
    (program.ports ?? []).some(
      ({ port, publish, target }) =>
        port === dnsPort ||
        publish === dnsPort ||
        (target === dnsPort && (isDirect || publish !== undefined)),
    )
  );
}

export const servesDns = ({ spec, status }: Service): boolean =>
  declaresDns({ ...spec, ports: servicePorts(spec) }) || status.listensForDns === true;
