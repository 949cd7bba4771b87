// What a container with an address in a LAN needs around its start (src/model/network/lan.ts).
//
// S1. It does not start while another device answers at its address, such as its original under Compose on another machine.
// S2. It announces the address, so that switches and clients learn at once where that is now.
// S3. With several networks, a reply leaves through the one on which the request has arrived. Engines would choose one for all, and
//     Podman does so at random.

import { messageOf } from '../../../src/lib/errors.ts';
import { containsRange } from '../../../src/model/network/app-ranges.ts';
import type { Lan } from '../../../src/model/network/lan-schema.ts';
import { vlanOf } from '../../../src/model/network/lan.ts';
import { routedRange } from '../../../src/model/network/service-address.ts';
import { run, tryRun } from '../../../src/platform/process/run.ts';
import { inNetworkOf } from '../../network/namespace.ts';
import { toolOptions } from '../../network/tools.ts';
import type { Handle } from '../runtime.ts';
import type { ProvidedLan } from './lan-networks.ts';
import type { Subnet } from './subnets.ts';

/** How long a device may take to answer. Each start waits this long. */
const answerMs = 400;
/** Before the rules of `main` and `default`. A VPN in the container puts its own before these. */
const firstRule = 32_000;

/** The MAC address of the device that has `address`. Undefined without arping or the right to use it, too. */
async function holderOf(address: string, device: string): Promise<string | undefined> {
  const options = { ...toolOptions(), timeoutMs: answerMs };
  const { stdout } = await tryRun(['arping', '-D', '-c', '1', '-w', '1', '-I', device, address], options);
  return /from \S+ \[([\da-f:]+)\]/i.exec(stdout)?.[1]?.toLowerCase();
}

/** S1. Returns warnings for the user. */
export async function checkLans(lans: readonly ProvidedLan[]): Promise<readonly string[]> {
  const warnings = lans.map(async ({ address, gateway, device }) => {
    const holder = await holderOf(address, device);
    if (holder !== undefined)
      throw new Error(
        `the device ${holder} has its address ${address}: stop that, or choose another address`,
      );
    const vlan = vlanOf(device);
    if (vlan === undefined || gateway === undefined || (await holderOf(gateway, device))) return [];
    return `its router ${gateway} did not answer on ${device}: let the switch pass VLAN ${vlan} to this node`;
  });
  return (await Promise.all(warnings)).flat();
}

/** S2, S3. `bridge`: the network of its app, if it is on that. Returns warnings for the user. */
export async function settleLans(
  handle: Handle,
  lans: readonly Lan[],
  bridge: Subnet | undefined,
): Promise<readonly string[]> {
  try {
    await inNetworkOf(handle, async ({ prefix, descriptors }) => {
      const inside = (command: readonly string[], input = ''): Promise<string> =>
        run([...prefix, ...command], { ...toolOptions(), descriptors, input });
      const listed = await inside(['ip', '-4', '-oneline', 'address']);
      const own = [...listed.matchAll(/^\d+: (\S+)\s+inet ([\d.]+)/gm)].map(
        ([, device = '', address = '']) => ({
          device,
          address,
        }),
      );
      const address = own.find((one) => bridge && containsRange(bridge.subnet, one.address))?.address;
      const onBridge = bridge && address !== undefined ? { ...bridge, address } : undefined;
      if (onBridge !== undefined || lans.length > 1)
        await inside(['ip', '-batch', '-'], routesOf(lans, onBridge));
      for (const one of own.filter((each) => lans.some((lan) => lan.address === each.address)))
        await inside(['arping', '-U', '-c', '1', '-I', one.device, one.address]);
    });
    return [];
  } catch (error) {
    return [
      `clients may not reach its address in the LAN at once, which needs an agent that is root, and the package iputils-arping: ${messageOf(error)}`,
    ];
  }
}

/** S3. The lines for `ip -batch`. Each network has a table, for the packets from its address that would take the default route. */
function routesOf(lans: readonly Lan[], bridge: (Subnet & { readonly address: string }) | undefined): string {
  const routed = [bridge ?? [], lans].flat().filter(({ gateway }) => gateway !== undefined);
  const usual = lans.find(({ defaultRoute, gateway }) => defaultRoute && gateway) ?? routed[0];
  const ofBridge = bridge && [
    `route replace ${routedRange} via ${bridge.gateway}`,
    // The clients of a published port are in the LAN, too.
    ...lans.map(({ subnet }) => `rule add pref ${firstRule} from ${bridge.address} to ${subnet} table 1`),
  ];
  return [
    ...routed.flatMap(({ address, gateway }, at) => [
      `route replace default via ${gateway} table ${at + 1}`,
      `rule add pref ${firstRule + 2} from ${address} table ${at + 1}`,
    ]),
    `rule add pref ${firstRule + 1} table main suppress_prefixlength 0`,
    ...(ofBridge ?? []),
    ...(usual === undefined ? [] : [`route replace default via ${usual.gateway}`]),
    '',
  ].join('\n');
}
