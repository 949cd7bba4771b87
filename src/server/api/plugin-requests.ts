// Requests of plugins. They pass through the same routes, role table and audit as those of users, without a connection.
//
// Q1. Such a request has the remote address `plugin/NAME`, which no socket can have. So no client can pose as a plugin.
// Q2. The role holds in an open cluster, too.
// Q3. A response is one line of JSON, so routes that stream are refused.

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { OrionError } from '../../lib/errors.ts';
import type { Role } from '../../model/security/roles.ts';
import type { PluginRequest, PluginResponse } from '../../protocol/plugin-messages.ts';
import { admitAs } from './callers.ts';
import type { ClientSocket } from './clients.ts';
import type { Route } from './spec/route.ts';

export class PluginRequests {
  readonly #app: FastifyInstance;
  /** By remote address (Q1). */
  readonly #roles = new Map<string, Role | undefined>();

  constructor(app: FastifyInstance) {
    this.#app = app;
  }

  async serve(
    plugin: { readonly name: string; readonly role?: Role | undefined },
    { method, path, body, key }: PluginRequest,
  ): Promise<PluginResponse> {
    const remoteAddress = `plugin/${plugin.name}`;
    this.#roles.set(remoteAddress, plugin.role);
    const response = await this.#app.inject({
      method,
      url: path,
      remoteAddress,
      headers: {
        'user-agent': 'orion-plugin',
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(key !== undefined && { 'idempotency-key': key }),
      },
      ...(body !== undefined && { payload: JSON.stringify(body) }),
    });
    return { status: response.statusCode, body: response.body === '' ? null : response.json() };
  }

  isPlugin({ remoteAddress = '' }: ClientSocket): boolean {
    return this.#roles.has(remoteAddress);
  }

  /** Throws FORBIDDEN unless the plugin's role permits the route (Q2), and the route returns JSON (Q3). */
  admit({ raw, ip: name }: FastifyRequest, { access, responses }: Route): void {
    const role = this.#roles.get(name);
    if (role === undefined)
      throw new OrionError('FORBIDDEN', `${name} has no role: give it one in cluster.toml.`);
    admitAs(raw, { kind: 'plugin', name, role }, access);
    if (
      Object.values(responses).some(
        ({ content }) => content !== undefined && content.type !== 'application/json',
      )
    ) {
      throw new OrionError(
        'FORBIDDEN',
        'Plugins can call only routes that return JSON: use the client library for streams.',
      );
    }
  }
}
