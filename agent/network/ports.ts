// The proxy's default HTTP, HTTPS and DNS ports.

import type { Log } from '../../src/lib/log.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import type { ToProxy } from '../../src/protocol/agent/proxy-link.ts';
import { hasCapability } from './capabilities.ts';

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

function mayOpen(port: number): boolean {
  if (process.getuid?.() === 0 || hasCapability('NET_BIND_SERVICE')) return true;
  return port >= Number(readOr('/proc/sys/net/ipv4/ip_unprivileged_port_start') || 1_024);
}
