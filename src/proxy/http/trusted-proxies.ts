// Finds the original client of a request that came through other proxies.
//
// T1. Only a trusted proxy (the setting `orion-proxy`) or a hop within the cluster may name another client.
// T2. The client is the last address in X-Forwarded-For that is not a trusted proxy. It may have forged those before it.
// T3. A hop is a connection to a service's own address, which other machines cannot reach. A loopback source alone proves
//     nothing: TCP tunnels such as `ssh -R` deliver the bytes of remote clients from there.

import { isLoopback } from '../../lib/address.ts';
import type { NetworkTable } from '../table.ts';
import { addressMatcher } from './address-ranges.ts';
import type { Exchange, Requester } from './exchange.ts';
import { addressIn, forwardedClientsMax } from './forwarded-clients.ts';

export class TrustedProxies {
  #isListed = addressMatcher([]);

  constructor(table: NetworkTable) {
    const update = (): void => {
      this.#isListed = addressMatcher(table.get('trust', 'proxies')?.ranges ?? []);
    };
    update();
    table.onChange((changed) => {
      if (changed.includes('trust/proxies')) update();
    });
  }

  requesterOf(exchange: Exchange): Requester {
    const { client } = exchange;
    const isTrusted = (one: string): boolean => this.#isListed(one) || (client.isHop && isLoopback(one));
    if (!client.isHop && !this.#isListed(client.address)) return client; // T1
    const chain =
      exchange.header('x-forwarded-for')?.split(',').slice(-forwardedClientsMax).map(addressIn) ?? [];
    const scheme = exchange.header('x-forwarded-proto');
    const at = Math.max(
      chain.findLastIndex((one) => !isTrusted(one)),
      0,
    ); // T2
    return {
      address: chain[at] ?? client.address,
      proxies: [...chain.slice(at + 1), client.address],
      isSecure: scheme === undefined ? client.isSecure : /^(?:https|wss)\b/i.test(scheme),
      via: client.isHop ? 'hop' : 'proxy',
    };
  }
}
