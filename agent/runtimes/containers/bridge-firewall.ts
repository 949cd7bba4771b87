// Closes the bridge of an app to other machines and other networks, with one nftables table for each bridge.
//
// Engines turn on IP forwarding. Podman then lets any machine of the LAN reach every port of a container, given a route to its address.
// Docker before 28 does so for ports that are published on loopback. The ports that orion publishes stay open.

import { messageOf } from '../../../src/lib/errors.ts';
import { isCarried } from '../../network/published/marks.ts';
import { replaceTables, type TableBodies } from '../../network/tables.ts';

/** Idempotent. Returns a warning for the user if it fails. */
export const closeBridges = (bridges: readonly string[]): Promise<string | undefined> =>
  close(bridges, isCarried);

/** Containers of Compose can join it, as after `orion eject`. So the ports that the engine publishes stay open, too. */
export const closeSharedBridge = (bridge: string): Promise<string | undefined> =>
  close([bridge], isCarried, 'ct status dnat');

/** `admitted`: matches of nftables. */
async function close(
  bridges: readonly string[],
  ...admitted: readonly string[]
): Promise<string | undefined> {
  try {
    await load(Object.fromEntries(bridges.map((bridge) => [tableOf(bridge), rulesOf(bridge, admitted)])));
    return undefined;
  } catch (error) {
    return `a machine with a route to the addresses of containers may reach their ports, because ${messageOf(error)}`;
  }
}

/**
 * Closes the bridge of an isolated app in all directions. An internal network of the engine still reaches the node, and with it all
 * published ports. `servesNames`: the engine's DNS server listens on the bridge. Idempotent. Rejects if it fails.
 */
export const sealBridge = (bridge: string, servesNames: boolean): Promise<void> =>
  load({
    [tableOf(bridge)]: `
  chain input {
    type filter hook input priority -1
    ${servesNames ? `iifname "${bridge}" meta l4proto { tcp, udp } th dport 53 accept` : ''}
    iifname "${bridge}" drop
  }
  chain forward {
    type filter hook forward priority -1
    oifname "${bridge}" iifname != "${bridge}" drop
    iifname "${bridge}" oifname != "${bridge}" drop
  }`,
  });

/** A table that stays matches no packet. */
export const forgetBridge = (bridge: string): Promise<void> =>
  load({ [tableOf(bridge)]: undefined }).catch(() => {});

const rulesOf = (bridge: string, admitted: readonly string[]): string => `
  chain forward {
    type filter hook forward priority -1
    ${admitted.map((match) => `${match} accept`).join('\n    ')}
    oifname "${bridge}" iifname != "${bridge}" ct state new drop
  }`;

const tableOf = (bridge: string): string => `inet ${bridge}`;

/** Only root can change the firewall; the networks of a rootless engine have no route. */
async function load(tables: TableBodies): Promise<void> {
  if (Object.keys(tables).length > 0 && process.getuid?.() === 0) await replaceTables(tables);
}
