// The contract of a middleware: one route option, compiled each time the routes change. list.ts has the order.

import type { RouteSpec } from '../../../model/network/route-schema.ts';
import type { Gateway } from '../../llm/gateway.ts';
import type { Certificates } from '../certificates.ts';
import type { BodySink, Exchange } from '../exchange.ts';
import type { Destination } from '../passage.ts';
import type { Passwords } from '../passwords.ts';
import type { RequestPath } from '../paths.ts';
import type { ResponseHead } from '../response-head.ts';

/** Returns undefined for a route that does not use it, and then costs that route nothing per request. */
export type Middleware = (spec: RouteSpec, context: MiddlewareContext) => Hooks | undefined;

/** State that all routes share. It can change after a route is compiled. */
export interface MiddlewareContext {
  readonly certificates: Pick<Certificates, 'has'>;
  readonly passwords: Pick<Passwords, 'allows'>;
  /** Undefined while the proxy does not serve TLS. */
  readonly httpsPort: () => number | undefined;
  readonly gateway?: Pick<Gateway, 'handle'> | undefined;
  readonly forward: (exchange: Exchange, to: Destination) => void;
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
