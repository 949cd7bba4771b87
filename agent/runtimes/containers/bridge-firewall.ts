// Closes the bridge of an app to other machines and other networks, with one nftables table for each bridge.
//
// Engines turn on IP forwarding. Podman then lets any machine of the LAN reach every port of a container, given a route to its address.
// Docker before 28 does so for ports that are published on loopback. The proxy is not affected: its connections are not forwarded.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { messageOf } from '../../../src/lib/errors.ts';

const commandMs = 10_000;

/** Idempotent. Returns a warning for the user if it fails. */
export async function closeBridge(bridge: string): Promise<string | undefined> {
  try {
    await nft(
      ...deletionOf(bridge),
      `add table inet ${bridge}`,
      `add chain inet ${bridge} forward { type filter hook forward priority -1 ; }`,
      `add rule inet ${bridge} forward oifname "${bridge}" iifname != "${bridge}" ct state new drop`,
    );
    return undefined;
  } catch (error) {
    return `a machine with a route to the addresses of containers can reach all their ports: install nftables (${messageOf(error).trim().split('\n')[1] ?? 'nft did not run'})`;
  }
}

/** A table that stays matches no packet. */
export const forgetBridge = (bridge: string): Promise<void> => nft(...deletionOf(bridge)).catch(() => {});

/** Deleting a missing table is an error. */
const deletionOf = (table: string): readonly string[] => [
  `add table inet ${table}`,
  `delete table inet ${table}`,
];

/** Runs the commands as one transaction. Only root has a firewall to change; the networks of a rootless engine have no route. */
async function nft(...commands: readonly string[]): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const env = { PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };
  await promisify(execFile)('nft', [commands.join('; ')], { env, timeout: commandMs });
}
