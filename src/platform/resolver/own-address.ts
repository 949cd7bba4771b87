// Resolves the address on which a peer listens when it is configured by host name. An unresponsive DNS server, such as after a
// power cut that also hit the router, is retried; a name that does not exist is a configuration error.

import { messageOf, OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { sleep } from '../../lib/until.ts';
import { resolverLimits } from './limits.ts';
import type { Resolver } from './resolver.ts';

/**
 * An IP address of this machine, by its name `host`. Throws `CONFIG_INVALID` when the name does not exist, `UNREACHABLE` once
 * `signal` aborts.
 */
export async function ownAddress(options: {
  readonly host: string;
  readonly resolver: Resolver;
  readonly signal: AbortSignal;
  readonly report: Log;
}): Promise<string> {
  const { host, resolver, signal, report } = options;
  const aborted = new Promise<undefined>((resolve) => {
    if (signal.aborted) resolve(undefined);
    signal.addEventListener('abort', () => resolve(undefined), { once: true });
  });
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    try {
      const found = await Promise.race([resolver.addressesOf(host), aborted]);
      if (found?.[0] !== undefined) return found[0].address;
    } catch (error) {
      const remedy = `add ${host} to /etc/hosts of this machine, or give its IP address in cluster.toml`;
      if (!isTemporary(error)) {
        throw new OrionError(
          'CONFIG_INVALID',
          `this machine does not know its own name ${host} (${messageOf(error)}): ${remedy}`,
          { cause: error },
        );
      }
      if (isFirst) report({ host, reason: messageOf(error), remedy }, 'waiting for the address of this peer');
      await Promise.race([sleep(resolverLimits.lookupRetryMs), aborted]);
    }
  }
  throw new OrionError('UNREACHABLE', `stopped before ${host} had an address`);
}

const isTemporary = (error: unknown): boolean =>
  error instanceof Error && 'code' in error && error.code === 'EAI_AGAIN';
