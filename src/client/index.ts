// `orion/client`: the client as programs in Node use it, the command line and the terminal screen among them.
// A page in a browser uses client.ts, which this file gives Node's way to send requests.

import { nodeHttp } from '../platform/net/node-http.ts';
import { sealSecretFor } from '../platform/pki/secrets.ts';
import { openTunnel, type Tunnel } from '../platform/tunnels/client-tunnel.ts';
import type { TunnelRequest } from '../protocol/agent/tunnel.ts';
import { problemError } from '../protocol/api/problem.ts';
import { OrionClient as Client } from './client.ts';
import type { ConnectionOptions } from './connection.ts';
import { objectPath, queryText } from './request-parts.ts';

// What programs name themselves.
export { isOrionError, OrionError } from '../lib/errors.ts';
export type {
  Assignment,
  Event,
  Job,
  Node,
  OrionObject,
  Run,
  Secret,
  Service,
  Setting,
} from '../model/objects.ts';
export type { Delivery, Message, Queue } from '../features/queues/schema.ts';
export type { NodeHistory, NodeUsage, ReplicaUsage, ServiceUsage, Usage } from '../protocol/agent/usage.ts';
export type { Tunnel } from '../platform/tunnels/client-tunnel.ts';
export type { WatchOptions, WatchUpdate } from './watch.ts';

interface ReplicaOptions {
  /** Default: any that is ready. */
  readonly replica?: number | undefined;
}

type Terminal = Extract<TunnelRequest, { kind: 'exec' }>['terminal'];

export class OrionClient extends Client {
  constructor(options: ConnectionOptions) {
    super(options, nodeHttp, (key, name, secret) => {
      const { name: _name, ...sealed } = sealSecretFor(key, name, Buffer.from(secret));
      return sealed;
    });
  }

  /** Runs a program in the folder and environment of a replica. */
  async exec(
    service: string,
    command: readonly string[],
    { terminal, ...options }: ReplicaOptions & { readonly terminal?: Terminal } = {},
  ): Promise<Tunnel> {
    const request = { kind: 'exec', command: [...command], ...(terminal !== undefined && { terminal }) };
    return this.#tunnel(service, request as TunnelRequest, options);
  }

  /** Connects with a port of a replica, by its name or number. */
  async forward(service: string, port: string, options: ReplicaOptions = {}): Promise<Tunnel> {
    return this.#tunnel(service, { kind: 'forward', port }, options);
  }

  /** `output` is a tar file of what is at `path`, as seen from the folder of a replica. */
  async readFiles(service: string, path: string, options: ReplicaOptions = {}): Promise<Tunnel> {
    return this.#tunnel(service, { kind: 'read', path }, options);
  }

  /**
   * Takes a tar file with one entry at its top as `input`. `output` says `folder` if there is one at `path`, into which the entry goes;
   * otherwise it gets that path, and must have its last part as its name.
   */
  async writeFiles(service: string, path: string, options: ReplicaOptions = {}): Promise<Tunnel> {
    return this.#tunnel(service, { kind: 'write', path }, options);
  }

  #tunnel(service: string, request: TunnelRequest, { replica }: ReplicaOptions): Promise<Tunnel> {
    const path = `${objectPath('services', service)}/tunnel${queryText({ replica })}`;
    return this.connect((peer, check) => openTunnel(peer, path, request, { refused: problemError, check }));
  }
}
