// A route as router.ts has compiled it, its hooks, and the requests and responses that they edit.

import type { BodySink, Exchange, HeadChanges } from './exchange.ts';
import type { RequestPath } from './paths.ts';
import type { ResponseHead } from './response-head.ts';
import type { Upstream } from './upstreams/upstream.ts';

export interface Route {
  /** Undefined for a published port, and for the API's model requests. */
  readonly name: string | undefined;
  readonly path: string;
  readonly service: string | undefined;
  readonly port: string | undefined;
  /** Gets the requests in place of a service. */
  readonly upstream: Upstream | undefined;
  /** How long the server may be silent. */
  readonly timeoutMs: number;
  readonly errorPage: string | undefined;
  /** Without request hooks, this is `forward` itself. */
  readonly handle: Handler;
  readonly responseHooks: readonly NonNullable<Hooks['onResponse']>[];
  readonly switchHooks: readonly NonNullable<Hooks['onSwitch']>[];
}

/** Where a request goes, and how. Middleware sets the optional fields. */
export interface Destination {
  readonly route: Route;
  service: string;
  /** The path and query that the service receives. */
  target: string;
  /** The id of the replica to try first. */
  preferred?: string | undefined;
  /** Set-Cookie headers for the response, as alternating names and values. */
  cookies?: readonly string[];
  /** The values of Set-Cookie with which an authentication server renews its session. */
  authCookies?: readonly string[];
  headChanges?: HeadChanges;
  bodyBytesMax?: number;
}

export interface Hooks {
  /** Either responds, or calls `next` once. Runs for HTTP/1, HTTP/2 and gRPC. */
  readonly onRequest?: (exchange: Exchange, request: RoutedRequest, next: Handler) => void;
  /** Edits a replica's response. Does not run for gRPC, protocol switches or the proxy's own responses. */
  readonly onResponse?: (exchange: Exchange, response: OutgoingResponse, to: Destination) => void;
  /** Returns the headers for a 101 response. */
  readonly onSwitch?: (headers: readonly string[]) => readonly string[];
}

export type Handler = (exchange: Exchange, request: RoutedRequest) => void;

/** A request that matched a route. Middleware edits its destination in place. */
interface RoutedRequest extends Destination {
  /** Lower case, without the port. */
  readonly hostName: string;
  readonly path: RequestPath;
}

export interface OutgoingResponse {
  readonly head: ResponseHead;
  /** The id of the replica that responded. */
  readonly replica: string;
  /** Alternating names and values. */
  headers: string[];
  /** Receives the body in place of the exchange. */
  sink: BodySink | undefined;
}
