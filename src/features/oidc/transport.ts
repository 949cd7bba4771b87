// Sends the requests of `openid-client`, with a deadline and a size limit.
//
// A provider behind a route of this cluster is called at the proxies of the nodes, and must have that route's certificate. So its name
// needs no DNS and its CA no `ca`, and neither a changed DNS record nor another program on the port can stand in for it.
// Every proxy has the key of that certificate, and could respond with an admin's login. So only those of trusted nodes are called.

import type { LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import type { CustomFetch } from 'openid-client';
import { isErrno, messageOf, OrionError } from '../../lib/errors.ts';
import { isPrivateHost } from '../../model/network/private-hosts.ts';
import { coversHost } from '../../model/network/route-names.ts';
import type { Node } from '../../model/objects.ts';
import { isTrusted } from '../../model/security/node-trust.ts';
import { type OidcOptions, oidcSetting, providerHostOf } from '../../model/security/oidc-options.ts';
import { type Destination, request } from '../../platform/net/request.ts';
import { routesOfHost } from '../../server/state/provider-protection.ts';
import type { Rows } from '../../server/state/rows.ts';
import { oidcLimits } from './limits.ts';

export interface TransportOptions {
  readonly rows: Rows;
  readonly options: OidcOptions;
  readonly lookup: LookupFunction;
}

/** The returned function rejects with CONFLICT. */
export function providerFetch(transport: TransportOptions, signal: AbortSignal): CustomFetch {
  return async (address, { method, headers, body }) => {
    try {
      const url = new URL(address);
      const response = await request(destinationOf(transport, url), {
        method,
        headers: { ...headers, host: url.host },
        body: body instanceof URLSearchParams ? body.toString() : undefined,
        signal,
        bytesMax: oidcLimits.responseBytesMax,
      });
      const received = Object.entries(response.headers).map(([name, value]) => [name, String(value)]);
      return new Response(response.text || null, { status: response.status, headers: received });
    } catch (error) {
      throw new OrionError('CONFLICT', signal.aborted ? silence : reasonOf(error));
    }
  };
}

const otherWays = 'A token and `orion ui` work without it';
const silence = `it did not respond within ${oidcLimits.providerMs / 1_000} s. ${otherWays}`;
const unknownCa = [
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
];

const reasonOf = (error: unknown): string =>
  isErrno(error, ...unknownCa)
    ? `its certificate is not trusted. Add its CA as \`ca\` to ${oidcSetting}, or \`app\` if a route of this cluster serves it`
    : `${messageOf(error)}. ${otherWays}`;

/**
 * Whether to call the provider through a route. A developer may have made a route for any host, so a public name takes it only with `app`.
 */
export function isRouted(rows: Rows, options: OidcOptions): boolean {
  const host = providerHostOf(options);
  if (options.external || (options.app === undefined && !isPrivateHost(host))) return false;
  const { port } = new URL(options.issuer);
  const isRoutePort = port === '' || proxiesOf(rows.all('node')).some((proxy) => proxy.port === Number(port));
  return isRoutePort && routesOfHost(rows, host).some(({ spec }) => spec.tls !== 'off');
}

function destinationOf({ rows, options, lookup }: TransportOptions, url: URL): Destination {
  if (!isRouted(rows, options)) return { url, lookup, tls: { ca: options.ca } };
  if (url.origin !== new URL(options.issuer).origin)
    throw new Error(`it has an endpoint at ${url.origin}, which is not its route`);
  const chains = rows
    .all('certificate')
    .filter(({ spec }) => spec.hosts.some((one) => coversHost(one.toLowerCase(), url.hostname)))
    .flatMap(({ status }) => status.chain ?? []);
  if (chains.length === 0) throw new Error('its route has no certificate yet: see `orion get certificates`');
  const proxies = proxiesOf(rows.all('node').filter(isTrusted));
  const port = proxies[0]?.port;
  if (port === undefined)
    throw new Error('no trusted node serves routes: see `orion get nodes` and `orion node trust`');
  const addresses = proxies.filter((one) => one.port === port).map(({ address }) => address);
  return {
    url: Object.assign(new URL(url), { port }),
    lookup: lookupAmong(addresses, lookup),
    tls: { ca: chains.map(leafOf), allowPartialTrustChain: true },
  };
}

const proxiesOf = (nodes: readonly Node[]): readonly { readonly address: string; readonly port: number }[] =>
  nodes.flatMap(({ status: { state, address, proxy } }) => {
    const port = proxy?.routePorts?.https;
    return state === 'ready' && port ? [{ address, port }] : [];
  });

const leafOf = (chain: string): string => chain.replace(/(?<=-----END CERTIFICATE-----)[^]*/, '\n');

/** Empty if the lookup fails. */
const addressesOf = (host: string, lookup: LookupFunction): Promise<readonly LookupAddress[]> =>
  new Promise((resolve) =>
    lookup(host, { all: true }, (_error, found) => resolve(Array.isArray(found) ? found : [])),
  );

/** Resolves every name to the addresses of `hosts`, which Node tries in turn. */
const lookupAmong =
  (hosts: readonly string[], lookup: LookupFunction): LookupFunction =>
  (_name, { all }, callback) => {
    const respond = (addresses: LookupAddress[]): void => {
      const [first] = addresses;
      if (first === undefined) callback(new Error('the name of no node resolves'), '');
      else callback(null, all === true ? addresses : first.address, first.family);
    };
    void Promise.all(hosts.map((host) => addressesOf(host, lookup))).then((found) => respond(found.flat()));
  };
