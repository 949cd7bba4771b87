// Encodes the proxy's requests as log records and spans, by the semantic conventions for HTTP servers.
//
// Access logs also have `orion.route`, `orion.replica.id`, and `orion.request.duration` in seconds. A request without a
// service has the `service.name` `orion-proxy`.

import {
  type Attributes,
  encodeLog,
  encodeResource,
  encodeSpan,
  type Item,
} from '../../src/platform/otlp/encoding.ts';
import type { RequestRecord, RequestTrace } from '../../src/protocol/agent/otel.ts';
import { sourceAttribute } from './replica-logs.ts';

const proxyName = 'orion-proxy';

/** Other methods do not name spans, because clients could create any number of names. */
const knownMethods = new Set([
  'CONNECT',
  'DELETE',
  'GET',
  'HEAD',
  'OPTIONS',
  'PATCH',
  'POST',
  'PUT',
  'TRACE',
]);

export function accessLogOf(request: RequestRecord, node: Attributes): Item {
  const { service = proxyName, method, path, status, atMs, durationMs, trace } = request;
  const json = encodeLog({
    timeMs: atMs,
    body: `${method} ${path} ${status}`,
    level: status >= 500 ? 'error' : 'info',
    attributes: {
      [sourceAttribute]: 'access',
      ...attributesOf(request),
      'orion.request.duration': durationMs / 1_000,
    },
    traceId: trace?.traceId,
    spanId: trace?.spanId,
  });
  return { resource: encodeResource({ ...node, 'service.name': service }), json };
}

export function spanOf(
  request: RequestRecord,
  { isSampled: _isSampled, ...ids }: RequestTrace,
  node: Attributes,
): Item {
  const { method, status, atMs, durationMs, problem = '' } = request;
  const json = encodeSpan({
    ...ids,
    name: knownMethods.has(method) ? method : 'HTTP',
    kind: 'server',
    startMs: atMs,
    endMs: atMs + durationMs,
    attributes: attributesOf(request),
    error: status >= 500 ? problem : undefined,
  });
  return { resource: encodeResource({ ...node, 'service.name': proxyName }), json };
}

function attributesOf(request: RequestRecord): Attributes {
  const { method, status } = request;
  const [, host, port] = /^\[?(.*?)\]?(?::(\d{1,5}))?$/.exec(request.host) ?? [];
  return {
    'http.request.method': knownMethods.has(method) ? method : '_OTHER',
    'http.request.method_original': knownMethods.has(method) ? undefined : method,
    'http.request.body.size': request.bytesIn,
    'http.response.status_code': status === 0 ? undefined : status,
    'http.response.body.size': request.bytesOut,
    'url.scheme': request.isSecure === true ? 'https' : 'http',
    'url.path': request.path,
    'server.address': host,
    'server.port': port === undefined ? undefined : Number(port),
    'client.address': request.client,
    'network.protocol.version': request.protocol.replace('HTTP/', '').replace('2.0', '2'),
    'error.type': status >= 500 ? String(status) : undefined,
    'orion.service': request.service,
    'orion.route': request.route,
    'orion.replica.id': request.replica,
    'orion.proxy.problem': request.problem,
  };
}
