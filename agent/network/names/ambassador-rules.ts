// The nftables rules around ambassadors: in each of them, and on the machine. Each is the body of a table of the family `ip`.

import { routedAddressOf, routedRange } from '../../../src/model/network/service-address.ts';
import { ambassadorMark } from '../published/marks.ts';

/** An ambassador passes on whatever is sent to it, and routes nothing else. */
export const forwardingRules = (destination: string): string => `
chain translate { type nat hook prerouting priority -100; fib daddr type local dnat to ${destination}; }
chain forward { type filter hook forward priority 0; policy drop; ct status dnat accept; }
chain source { type nat hook postrouting priority 100; ct status dnat masquerade; }`;

export interface Passage {
  /** That of an ambassador. */
  readonly source: string;
  readonly destination: string;
}

/**
 * The other tables admit the packets that this one marks, so it needs no name of a bridge, and holds while no agent runs.
 * `blocked`: the proxies for an engine's socket that run on another node. A proxy would take their addresses for those of this one.
 * `bridge`: that of the ambassadors which only this machine may reach.
 */
export function machineRules(
  passages: readonly Passage[],
  blocked: readonly string[],
  bridge: string,
): string {
  const marks = passages.map(
    ({ source, destination }) =>
      `ip saddr ${source} ip daddr ${destination} fib saddr . iif oif exists meta mark set meta mark | ${ambassadorMark}`,
  );
  return `
chain admit { type filter hook prerouting priority -310
  ip daddr != ${routedRange} accept
  ${marks.join('\n  ')}
}
chain close { type filter hook forward priority -5; oifname "${bridge}" ct state new drop; }
chain block { type filter hook input priority -5
  ${blocked.map((service) => `ip daddr ${routedAddressOf(service)} reject`).join('\n  ')}
}`;
}
