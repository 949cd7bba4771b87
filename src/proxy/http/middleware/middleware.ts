// The contract of a middleware: one route option, compiled each time the routes change. list.ts has the order.

import type { RouteSpec } from '../../../model/network/route-schema.ts';
import type { Gateway } from '../../llm/gateway.ts';
import type { Certificates } from '../certificates.ts';
import type { Exchange } from '../exchange.ts';
import type { Passwords } from '../passwords.ts';
import type { Destination, Hooks } from '../route.ts';

/** Returns undefined for a route that does not use it, and then costs that route nothing per request. */
export type Middleware = (spec: RouteSpec, context: MiddlewareContext) => Hooks | undefined;

/** State that all routes share. It can change after a route is compiled. */
export interface MiddlewareContext {
  readonly certificates: Pick<Certificates, 'has'>;
  readonly passwords: Pick<Passwords, 'allows'>;
  /** Undefined while the proxy does not serve TLS. */
  readonly httpsPort: () => number | undefined;
  readonly isInOwnNetworks: (address: string) => boolean;
  readonly gateway?: Pick<Gateway, 'handle'> | undefined;
  readonly forward: (exchange: Exchange, to: Destination) => void;
}
