// Measures the data path of containers, and words its faults for the user.

import { attachments } from '../../../src/platform/discovery/machine-addresses.ts';
import { sourceAddressTo } from '../../../src/platform/net/interfaces.ts';
import { callHelper } from '../../../src/platform/process/call-helper.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import type { Handle } from '../../runtimes/runtime.ts';
import { inNetworkOf } from '../namespace.ts';
import { toolOptions } from '../tools.ts';
import type { BridgePort } from './bridge-ports.ts';
import type { InnerProbe } from './probe-main.ts';
import { canReach, type Target } from './reach.ts';

/** A replica on its own bridge: that of its app, or the engine's default one. */
export interface Bridged extends BridgePort, Target {
  readonly assigned: Assigned;
  readonly process: Handle;
}

/** Such a container, as a VPN client is, may drop the probes itself. */
export const mayFilter = ({
  assigned: {
    workload: { container },
  },
}: Bridged): boolean =>
  container?.privileged === true || container?.capAdd?.some((one) => /NET_ADMIN|ALL/i.test(one)) === true;

/** The path of the proxy to the container. Returns its fault, if any. */
export async function probeFromNode(replica: Bridged): Promise<string | undefined> {
  const { address, subnet, gateway, ports, assigned } = replica;
  const source = await sourceAddressTo(address);
  if (source !== undefined && source !== gateway) {
    const bridge = deviceOf(gateway);
    if (bridge === undefined)
      return `its bridge is down or has lost the address ${gateway}: ${renewalOf(assigned)}`;
    return `its node routes ${address} to ${deviceOf(source) ?? source}, whose range collides with the container network ${subnet}: remove that route, or ${renewalOf(assigned)}`;
  }
  if (ports.length === 0 || mayFilter(replica) || (await canReach(replica))) return undefined;
  return `its node cannot reach it at ${address}: let the node's firewall accept traffic to and from ${subnet}`;
}

/** The paths between the containers of one app. Returns their fault, if any. */
export async function probeFromWithin(
  [first, ...others]: readonly Bridged[],
  isPodman: boolean,
): Promise<string | undefined> {
  if (first === undefined || others.length === 0) return undefined;
  const probe: InnerProbe = {
    members: others.map(({ address, ports }) => ({ address, ports })),
    dns: isPodman ? { server: first.gateway, name: first.assigned.service } : undefined,
  };
  const blocked = await inNetworkOf(first.process, (entry) =>
    callHelper('networkProbe', probe, { ...toolOptions(), ...entry }),
  );
  if (blocked === 'members')
    return "the containers of its app cannot reach each other: let the node's firewall forward traffic from the interfaces orion*";
  if (blocked === 'names')
    return "the containers of its app cannot reach Podman's DNS server: let the node's firewall accept port 53 from the interfaces orion*";
  return undefined;
}

const deviceOf = (own: string): string | undefined =>
  attachments().find(({ address }) => address === own)?.device;

const renewalOf = ({ workload: { app } }: Assigned): string =>
  app === undefined
    ? "create the engine's default network again, in a free range (bip in Docker's daemon.json, default_subnet in containers.conf)"
    : `run \`orion stop app/${app} --wait\` and then \`orion start app/${app}\`, which creates its network again`;
