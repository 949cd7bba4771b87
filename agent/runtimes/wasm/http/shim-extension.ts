// Runs in the shim's I/O thread, and tracks outgoing requests: the shim never closes one whose response is not read to its end.

import '../../../../src/platform/net/address-attempts.ts';
import type http from 'node:http';
import { hopByHop } from './host.ts';
import { withUniqueNames } from './shim-headers.ts';

const open = new Set<http.ClientRequest>();

function track(request: http.ClientRequest): http.ClientRequest {
  open.add(request);
  request.once('close', () => open.delete(request));
  return request.once('response', (response) => {
    // Components copy these headers into their own responses, where hop-by-hop ones are forbidden.
    const headers = Object.entries(response.headersDistinct)
      .filter(([name]) => !hopByHop.has(name))
      .flatMap(([name, values = []]) => values.map((value) => [name, value] as const));
    response.headers = Object.fromEntries(withUniqueNames(headers));
  });
}

/** Returns the extension's only operation, which closes all requests. */
export default function install(): () => void {
  // An import would also load undici.
  for (const client of [process.getBuiltinModule('node:http'), process.getBuiltinModule('node:https')]) {
    const { request } = client;
    Object.assign(client, { request: (options: http.RequestOptions) => track(request(options)) });
  }
  return () => {
    for (const request of open) request.destroy();
  };
}
