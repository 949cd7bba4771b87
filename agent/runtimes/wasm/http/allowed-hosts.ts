// Matches the outgoing requests of a component against `wasm.allowHosts`.

import { urlVariableOf } from '../../../../src/model/network/service-address.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** `SERVICE.orion` also allows the address in `ORION_URL_<SERVICE>`. */
export function isAllowed(url: URL, patterns: readonly string[], environment: Environment): boolean {
  const port = url.port || (url.protocol === 'http:' ? '80' : '443');
  return patterns.some((pattern) => {
    const [host = '', allowedPort = port] = pattern.split(':');
    if (allowedPort !== port) return false;
    if (host.startsWith('*')) return url.hostname.endsWith(host.slice(1));
    return url.hostname === host || url.host === serviceUrl(host, environment)?.host;
  });
}

function serviceUrl(host: string, environment: Environment): URL | null {
  const service = /^([^.]+)\.orion$/.exec(host)?.[1];
  return service === undefined ? null : URL.parse(environment[urlVariableOf(service)] ?? '');
}
