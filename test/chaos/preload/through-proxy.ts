// Preloaded into each Node program of a loopback network: its connections to other hosts go through the proxy (network/loopback.ts).
// Configuration cannot do this, because peers announce the addresses at which they listen.

import { Socket } from 'node:net';

/** The port of the proxy for each port of another host. */
const proxyPorts = JSON.parse(process.env['CHAOS_PROXY_PORTS'] ?? '{}') as Readonly<Record<string, number>>;

// oxlint-disable-next-line typescript/unbound-method -- the proxy passes `this` on
Socket.prototype.connect = new Proxy(Socket.prototype.connect, {
  apply(connect, socket, args: unknown[]): unknown {
    const list: unknown[] = Array.isArray(args[0]) ? args[0] : args; // `net.connect` passes its arguments as one array
    const options = list[0] as { readonly port?: number | string };
    const port = proxyPorts[String(options.port)];
    if (port !== undefined) list[0] = { ...options, port };
    return Reflect.apply(connect, socket, args);
  },
});
