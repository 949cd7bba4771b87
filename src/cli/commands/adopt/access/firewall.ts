// Compares what the machine's firewall does to the ports of a project with what it will do after the adoption
// (src/model/network/restrictions.ts). Pure.

import { isDeepStrictEqual } from 'node:util';
import { isLoopback } from '../../../../lib/address.ts';
import { type Destination, restrictionOf } from '../../../../model/network/firewall-rules.ts';
import type { Firewall, Firewalls } from '../../../../model/network/port-facts-schema.ts';
import { unmetAmong } from '../../../../model/network/restrictions.ts';
import type { Subject } from '../relations.ts';

export interface HostFirewall extends Firewalls {
  /** The interface behind which a container has this address. */
  readonly bridgeOf: (address: string) => string;
}

const destinationsOf = ({ project }: Subject): readonly (Destination & { addresses: readonly string[] })[] =>
  project.containers.flatMap(({ ports, addresses = [] }) =>
    ports.flatMap(({ address, published: port, target, protocol }) =>
      port > 0 && !isLoopback(address) && (protocol === 'tcp' || protocol === 'udp')
        ? { protocol, port, target, addresses }
        : [],
    ),
  );

/** Why a project must stay: the firewall would no longer treat one of its ports as it does now. */
export function firewallRefusalOf(subject: Subject, host: HostFirewall | undefined): string | undefined {
  const { forward, input, bridgeOf = String } = host ?? {};
  for (const { addresses, ...destination } of destinationsOf(subject)) {
    const { port } = destination;
    if (subject.project.isRootless === true) {
      if (input === undefined || restrictionOf(input, destination, true) === undefined) continue;
      return `the firewall may restrict port ${port} of its rootless engine, and would not that of orion: if all may reach it, use orion start`;
    }
    if (forward === undefined) continue;
    const after = restrictionOf(forward, destination, true);
    const differs = (address: string): boolean => {
      const container = { address, bridge: bridgeOf(address) };
      return !isDeepStrictEqual(restrictionOf(forward, { ...destination, container }, true), after);
    };
    if (addresses.some(differs))
      return `a rule of ${forward.chain} for its port ${port} names the address or the bridge of its container, which would change: match the port with -m conntrack --ctorigdstport ${port}`;
  }
  return undefined;
}

/** The rules for its ports that only a kernel can apply, and that the `other` machine lacks. */
export function lackingRulesOf(
  subject: Subject,
  own: Firewall | undefined,
  other: Firewall | undefined,
): readonly string[] {
  const rules = destinationsOf(subject).flatMap((destination) => {
    const required = own && restrictionOf(own, destination, true);
    const applied = other && restrictionOf(other, destination, false);
    return (required && unmetAmong([{ node: '', ...required }], applied)?.rules) ?? [];
  });
  return [...new Set(rules)];
}
