// The Linux capabilities of this process that networking needs.

import { readOr } from '../../src/platform/process/proc-files.ts';

/** capabilities(7). */
const bits = { NET_BIND_SERVICE: 10n, NET_ADMIN: 12n } as const;

/** False on other systems. */
export function hasCapability(name: keyof typeof bits): boolean {
  const effective = /^CapEff:\s*([\da-f]+)$/m.exec(readOr('/proc/self/status'))?.[1] ?? '0';
  return ((BigInt(`0x${effective}`) >> bits[name]) & 1n) === 1n;
}

/** Whether this process may change the routes and the firewall of the machine. */
export const mayConfigureNetwork = (): boolean => process.getuid?.() === 0 && hasCapability('NET_ADMIN');
