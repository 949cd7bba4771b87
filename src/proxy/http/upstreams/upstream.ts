// The contract of a route's target that is not a service: a server outside the cluster, or the peers.

import '../../../platform/net/address-attempts.ts';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import { addressOfUrl } from '../../../lib/address.ts';
import { proxyLimits } from '../../../lib/limits.ts';
import type { Backend, Wanted } from '../../backends.ts';
import { keepUnderlying } from '../../splice.ts';
import type { Exchange } from '../exchange.ts';
import type { Refusal } from '../pages.ts';

export interface Upstream {
  /** The subject of error messages. Clients see it, so it has no internal address. */
  readonly title: string;
  choose(wanted: Wanted): Backend | undefined;
  open(backend: Backend): Promise<Socket>;
  /** Reports to the client that forwarding failed. */
  refuse(exchange: Exchange, refusal: Refusal): void;
}

/** A server in the shape of a replica. Connections are pooled by `id`. */
export const backendOf = (id: string): Backend => ({ id, service: '', index: 0, revision: 0, node: '' });

/** Connects to the host of `url`, with TLS unless `tls` is undefined. */
export async function dial(
  url: string,
  tls: ConnectionOptions | undefined,
  timeoutMs: number,
): Promise<Socket> {
  const { host, port } = addressOfUrl(url);
  const raw = connect({
    host,
    port,
    allowHalfOpen: true,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: proxyLimits.keepAliveMs,
  });
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    await once(raw.on('error', ignore), 'connect', { signal });
    if (tls === undefined) return raw;
    const secure = connectTls({ ...tls, host, socket: raw });
    keepUnderlying(secure, raw);
    await once(secure.on('error', ignore), 'secureConnect', { signal });
    return secure;
  } catch (cause) {
    raw.destroy();
    const { code, message } = cause as NodeJS.ErrnoException;
    throw new Error(signal.aborted ? 'timed out' : (code ?? message), { cause });
  }
}

const ignore = (): void => {};
