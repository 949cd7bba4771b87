// Finds out whether this node can pass the packets of clients to another one (P3 of plan.ts). Clouds and some hypervisors drop a packet
// whose addresses are not those of the machines that send and receive it.
//
// The kernel of this node sends a copy of a datagram as it would send a client's packet: from a foreign address, and to its own. The
// kernel of the other returns it, again from the foreign address, as it would send a response. So an answer also shows that the other
// node has its rules, and it needs no program or open port there. Responses leave through that node's router, so it answers only a node
// that has the same one.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { isIPv4 } from 'node:net';
import { parseRange } from '../../../src/model/network/app-ranges.ts';
import { defaultPorts } from '../../../src/model/network/default-ports.ts';
import { defaultRoutes, ownInterfaces } from '../../../src/platform/net/interfaces.ts';
import { isOnLink, type Link } from '../../address/link.ts';
import { agentLimits } from '../../limits.ts';

export interface Lan extends Link {
  readonly router: string;
  /** The addresses of the other nodes in this network. */
  readonly neighbours: readonly string[];
  /** False if this node leaves the ports of its own containers to the proxy. */
  readonly answers: boolean;
}

/** Next to the stand-ins (src/model/network/stand-ins.ts), but not among them: the kernel refuses a local source. */
const foreign = '192.88.99.64';
const port = defaultPorts.relay;
const magic = 0x6f_72_69_6f;

const numberOf = (address: string): number => parseRange(address).first;

/** The network in which this machine has `address`. Undefined if it lacks that, as behind the NAT of a cloud. */
export function lanOf(
  address: string | undefined,
  nodes: Iterable<string>,
): Omit<Lan, 'answers'> | undefined {
  const [link] = Object.entries(ownInterfaces()).flatMap(([label, entries = []]) =>
    entries
      .filter((one) => one.address === address && one.family === 'IPv4' && !one.internal)
      .map((one) => ({ device: label.replace(/:.*/, ''), address: one.address, netmask: one.netmask })),
  );
  if (link === undefined) return undefined;
  const neighbours = [...new Set(nodes)]
    .filter((one) => one !== address && isIPv4(one) && isOnLink(link, one))
    .sort();
  return { ...link, router: defaultRoutes()[0]?.router ?? '0.0.0.0', neighbours };
}

/** A datagram has the address of the other node, the router, and `magic`. */
export function probeChains({ address, router, neighbours, answers }: Lan): string {
  const each = (rule: (other: string) => string): string => neighbours.map(rule).join('\n  ');
  const send = (other: string): string =>
    `ip daddr ${other} ip saddr set ${foreign} ip daddr set ${address} dup to ${other} device oif ip saddr set ${address} ip daddr set ${other} accept`;
  const answer = (other: string): string =>
    `ip saddr ${foreign} ip daddr ${other} udp dport ${port} @th,96,32 ${numberOf(router)} udp dport set udp sport udp sport set ${port} dup to ${other} device iif drop`;
  // It then looks like the response to the original, which the machine's firewall admits.
  const receive = (other: string): string =>
    `ip saddr ${foreign} ip daddr ${address} udp sport ${port} @th,64,32 ${numberOf(other)} ip saddr set ${other} accept`;
  return `
chain probe_out {
  ${each(send)}
}
chain probe_output { type filter hook output priority 300
  udp dport ${port} @th,128,32 ${magic} goto probe_out
}
chain probe_in {
  ${answers ? each(answer) : ''}
  ${each(receive)}
  drop
}`;
}

/** For a chain that precedes connection tracking. */
export const probeRules = `udp dport ${port} @th,128,32 ${magic} goto probe_in
  udp sport ${port} @th,128,32 ${magic} goto probe_in`;

/** The neighbours that answer. The rules must be loaded. */
export async function probeWays({ address, router, neighbours }: Lan): Promise<ReadonlySet<string>> {
  const answered = new Set<string>();
  if (neighbours.length === 0) return answered;
  const socket = createSocket('udp4').unref();
  let wake: (() => void) | undefined;
  socket.on('message', (_datagram, from) => {
    if (neighbours.includes(from.address)) answered.add(from.address);
    if (answered.size === neighbours.length) wake?.();
  });
  try {
    await once(socket.bind(0, address), 'listening');
    for (let tries = 0; tries < agentLimits.wayProbes && answered.size < neighbours.length; tries += 1) {
      for (const other of neighbours.filter((one) => !answered.has(one))) {
        const datagram = Buffer.alloc(12);
        [numberOf(other), numberOf(router), magic].forEach((word, at) =>
          datagram.writeUInt32BE(word, 4 * at),
        );
        socket.send(datagram, port, other, () => {});
      }
      await new Promise<void>((resolve) => {
        wake = resolve;
        setTimeout(resolve, agentLimits.wayProbeMs).unref();
      });
    }
    return answered;
  } finally {
    socket.close();
  }
}
