// The proxy's default HTTP, HTTPS and DNS ports.

import * as fs from 'node:fs';
import type { Log } from '../../src/lib/log.ts';
import type { ToProxy } from '../../src/protocol/agent/proxy-link.ts';

export type ProxyPorts = Extract<ToProxy, { type: 'attach' }>['ports'];

const usual: ProxyPorts = { http: 80, https: 443, dns: 53 };
/** For a user who may not bind those. The DNS server picks another port itself. */
const unprivileged: ProxyPorts = { ...usual, http: 8_080, https: 8_443 };

/** `asked` comes from the agent's flags. */
export function chooseProxyPorts(asked: Partial<ProxyPorts>, log: Log): ProxyPorts {
  if (mayOpen(usual.http)) return { ...usual, ...asked };
  const ports = { ...unprivileged, ...asked };
  if (asked.http === undefined || asked.https === undefined) {
    log(
      { http: ports.http, https: ports.https },
      'ports 80 and 443 need root: routes are served on other ports',
    );
  }
  return ports;
}

/** proc(5), `CapEff`: the bit of CAP_NET_BIND_SERVICE. */
const bindCapability = 1n << 10n;

function mayOpen(port: number): boolean {
  if (process.getuid?.() === 0) return true;
  const capabilities = /^CapEff:\s*([\da-f]+)$/m.exec(readOr('/proc/self/status'))?.[1] ?? '0';
  if ((BigInt(`0x${capabilities}`) & bindCapability) !== 0n) return true;
  return port >= Number(readOr('/proc/sys/net/ipv4/ip_unprivileged_port_start') || 1_024);
}

function readOr(path: string): string {
  try {
    return fs.readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
