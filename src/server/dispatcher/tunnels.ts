// Tunnels between clients and nodes (src/protocol/agent/tunnel.ts): joins a client's connection to the one
// that the agent opens for it.
// Owns: tunnels that are open or opening. Does not own: authorisation (src/server/api/resources/tunnels.ts).
// J1. A tunnel id is random, and valid for one connection, for a few seconds, and only from the requested
//     node.
// J2. A tunnel closes with its node's session or with the term, and the client gets the reason.
// J3. Backpressure propagates both ways, so little is buffered here.
// J4. An event records who ran a command or copied files, and where. It names only the program, because
//     arguments may contain passwords. Connections to ports appear only in this peer's log.

import { randomBytes } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { unreachable } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import type { Assignment, Event } from '../../model/objects.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import { noticeEnd, passMessages } from '../../platform/tunnels/joining.ts';
import { portStream } from '../../platform/tunnels/port-stream.ts';
import type { AgentDown } from '../../protocol/agent/agent.ts';
import { encodeFrame, tunnelFrames } from '../../protocol/agent/tunnel-frames.ts';
import {
  type Storage,
  type TunnelRequest,
  tunnelRequestSchema,
  type TunnelTarget,
} from '../../protocol/agent/tunnel.ts';
import type { View } from '../state/view.ts';
import type { Agents } from './agents.ts';
import type { Upgrade } from './relay.ts';

export interface TunnelsOptions {
  readonly view: View;
  readonly agents: Agents;
  /** For the audit. */
  readonly onEvent: (event: Event['spec']) => void;
  readonly log: Log;
  readonly clock: Clock;
}

interface Tunnel {
  readonly client: WebSocket;
  readonly node: string;
  /** Set once the agent has connected. */
  agent?: WebSocket;
  /** The last frame was sent to the client (T3 of src/protocol/agent/tunnel.ts). */
  isOver: boolean;
}

const socketOptions = {
  noServer: true,
  maxPayload: limits.tunnelFrameBytesMax,
  perMessageDeflate: false,
} as const;

export class Tunnels {
  readonly #options: TunnelsOptions;
  readonly #server = new WebSocketServer(socketOptions);
  readonly #open = new Set<Tunnel>();
  /** The node of each connection that ends at this peer. */
  readonly #streams = new Map<Duplex, string>();
  /** By id. */
  readonly #awaited = new Map<string, { readonly node: string; readonly join: (agent: WebSocket) => void }>();

  constructor(options: TunnelsOptions) {
    this.#options = options;
  }

  /** The replica that a client asks for; without `index`, any that is ready. Throws CONFLICT or BUSY. */
  find(service: string, index: number | undefined): TunnelTarget {
    const rows = this.#options.view
      .assignmentsOfService(service)
      .filter(({ spec }) => index === undefined || spec.index === index);
    const [best] = rows.filter(isRunning).toSorted(byUse);
    const stored = (index ?? 0) === 0 ? storageOf(this.#options.view, service) : undefined;
    const node = best?.spec.node ?? stored?.node;
    if (node === undefined) throw new OrionError('CONFLICT', notRunning(service, index));
    this.assertReachable(node);
    const storage = stored?.node === node ? stored.storage : undefined;
    return { assignment: best?.metadata.name, storage, service, index: best?.spec.index ?? 0, node };
  }

  /** Throws BUSY. */
  assertReachable(node: string): void {
    if (!this.#options.agents.isConnected(node))
      throw new OrionError('BUSY', `Node ${node} is not connected now.`);
    if (this.#open.size >= limits.tunnelsMax) {
      throw new OrionError('BUSY', `${limits.tunnelsMax} connections to replicas are open: close one.`);
    }
  }

  /** Accepts a client's connection. `caller` identifies it in the audit. */
  open(client: WebSocket, target: TunnelTarget, caller: string): void {
    const tunnel = this.#add(client, target.node);
    const cancel = this.#options.clock.after(limits.tunnelOpenMs, () =>
      fail(tunnel, 'No request was received.'),
    );
    client.once('close', cancel);
    client.once('message', (data: Buffer, isBinary: boolean) => {
      cancel();
      const request = isBinary ? undefined : parsedRequest(data);
      if (request === undefined) return fail(tunnel, 'Invalid tunnel request.');
      const { assignment, service } = target;
      const storage = request.kind === 'read' || request.kind === 'write' ? target.storage : undefined;
      if ((assignment ?? storage) === undefined) return fail(tunnel, notRunning(service, undefined));
      this.#audit(target, request, caller);
      this.#ask(tunnel, (id) => ({
        type: 'tunnel',
        id,
        assignmentId: assignment ?? '',
        request,
        ...(storage && { storage }),
      }));
    });
  }

  /** Joins a client to the connection that the agent of `node` opens for an order. The client sends no request. */
  attach(client: WebSocket, node: string, orderFor: (id: string) => AgentDown): void {
    this.#ask(this.#add(client, node), orderFor);
  }

  /** Connects this peer to a port of a replica until `signal` aborts. The caller bounds the number and the duration. */
  async openPort(
    { metadata, spec: { node } }: Assignment,
    port: string,
    signal: AbortSignal,
  ): Promise<Duplex> {
    this.assertReachable(node);
    const id = newId();
    return new Promise((resolve, reject) => {
      this.#awaited.set(id, { node, join: (agent) => resolve(portStream(agent, signal)) });
      signal.addEventListener('abort', () => {
        this.#awaited.delete(id);
        reject(new Error(`The agent of node ${node} did not connect in time.`));
      });
      const request = { kind: 'forward', port } as const;
      this.#options.agents.send(node, { type: 'tunnel', id, assignmentId: metadata.name, request });
    });
  }

  /** The nodes that {@link openGateway} can reach now. */
  gatewayNodes(): readonly string[] {
    const { view, agents } = this.#options;
    return workersOf(view.nodes.values())
      .filter(({ status }) => status.state === 'ready' && status.proxy !== undefined)
      .map(({ metadata }) => metadata.name)
      .filter((node) => agents.isConnected(node));
  }

  /** Like {@link openPort}, for the model gateway in the proxy of `node`. */
  async openGateway(node: string, signal: AbortSignal): Promise<Duplex> {
    this.assertReachable(node);
    return this.openStream(node, (id) => ({ type: 'models.connect', id }), signal);
  }

  /** The connection that the agent of `node` opens for an order, until `signal` aborts. It ends as in J2. */
  openStream(node: string, orderFor: (id: string) => AgentDown, signal: AbortSignal): Promise<Duplex> {
    const id = newId();
    return new Promise((resolve, reject) => {
      const cancel = this.#options.clock.after(limits.tunnelOpenMs, () => {
        this.#awaited.delete(id);
        reject(new Error(`The agent of node ${node} did not connect in time.`));
      });
      const onAgent = (agent: WebSocket): void => {
        cancel();
        const stream = portStream(agent, signal);
        this.#streams.set(stream, node);
        resolve(stream.once('close', () => this.#streams.delete(stream)));
      };
      this.#awaited.set(id, { node, join: onAgent });
      this.#options.agents.send(node, orderFor(id));
    });
  }

  /**
   * Accepts the agent's connection for tunnel `id`. `node`: the node that it may act for; undefined: any.
   * Throws NOT_FOUND.
   */
  accept(id: string, node: string | undefined, [request, socket, head]: Parameters<Upgrade>): void {
    const awaited = this.#awaited.get(id);
    if (awaited === undefined || (node !== undefined && awaited.node !== node)) {
      throw new OrionError('NOT_FOUND', 'No client is waiting for this tunnel.');
    }
    this.#awaited.delete(id);
    this.#server.handleUpgrade(request, socket, head, awaited.join);
  }

  endNode(node: string): void {
    const reason = `Node ${node} is not connected any more.`;
    for (const tunnel of this.#open) if (tunnel.node === node) fail(tunnel, reason);
    for (const [stream, at] of this.#streams) if (at === node) stream.destroy(new Error(reason));
  }

  endAll(reason: string): void {
    for (const stream of this.#streams.keys()) stream.destroy(new Error(reason));
    for (const tunnel of this.#open) fail(tunnel, reason);
  }

  close(): void {
    for (const { client } of this.#open) client.terminate();
    for (const agent of this.#server.clients) agent.terminate();
    this.#server.close();
  }

  #add(client: WebSocket, node: string): Tunnel {
    const tunnel: Tunnel = { client, node, isOver: false };
    this.#open.add(tunnel);
    noticeEnd(client);
    client.once('close', () => {
      this.#open.delete(tunnel);
      tunnel.agent?.terminate();
    });
    return tunnel;
  }

  #audit({ service, index, node }: TunnelTarget, request: TunnelRequest, caller: string): void {
    const what = actionOf(request);
    this.#options.log({ caller, service, index, node, what }, 'client connected to a replica');
    const row = this.#options.view.services.get(service);
    if (row === undefined || request.kind === 'forward') return;
    const { name, uid } = row.metadata;
    this.#options.onEvent({
      regarding: { kind: 'Service', name, uid },
      type: 'Normal',
      reason: request.kind === 'exec' ? 'CommandRun' : 'FilesCopied',
      message: `${caller} ${what} replica ${index} on node ${node}`,
      source: 'peer',
    });
  }

  /** Asks the agent to connect with a new id, and holds the client's frames until it does (J1). */
  #ask(tunnel: Tunnel, orderFor: (id: string) => AgentDown): void {
    const { client, node } = tunnel;
    const early: Buffer[] = []; // Frames that came with the request.
    const onEarly = (data: Buffer): void => void early.push(data);
    client.on('message', onEarly);
    client.pause();
    const id = newId();
    const cancel = this.#options.clock.after(limits.tunnelOpenMs, () => {
      this.#awaited.delete(id);
      fail(tunnel, `The agent of node ${node} did not connect in time.`);
    });
    client.once('close', () => {
      cancel();
      this.#awaited.delete(id);
    });
    const onAgent = (agent: WebSocket): void => {
      cancel();
      client.off('message', onEarly);
      join(tunnel, agent);
      for (const data of early) agent.send(data);
      client.resume();
    };
    this.#awaited.set(id, { node, join: onAgent });
    if (!this.#options.agents.send(node, orderFor(id)))
      fail(tunnel, `Node ${node} is not connected any more.`);
  }
}

const notRunning = (service: string, index: number | undefined): string =>
  `${index === undefined ? `No replica of ${service} runs` : `Replica ${index} of ${service} does not run`} now: run \`orion why ${service}\` for details.`;

/** Undefined for a service without volumes that have data. They are all on one node. */
function storageOf(
  view: View,
  service: string,
): { readonly node: string; readonly storage: Storage } | undefined {
  const { path = '/', volumes = [] } = view.services.get(service)?.spec ?? {};
  const found = volumes.flatMap((mount) => {
    const row = view.table('volume').get(mount.volume);
    return row?.status.phase === 'ready' ? [{ mount, row }] : [];
  });
  const mounts = found.map(({ mount, row: { metadata, status } }) =>
    Object.assign({ id: { name: metadata.name, uid: metadata.uid }, epoch: status.epoch }, mount),
  );
  const node = found[0]?.row.status.node;
  return node === undefined ? undefined : { node, storage: { path, mounts } };
}

const newId = (): string => randomBytes(24).toString('base64url');

/** Passes frames both ways, with backpressure (J3). */
function join(tunnel: Tunnel, agent: WebSocket): void {
  const { client } = tunnel;
  if (client.readyState !== client.OPEN) return agent.terminate();
  tunnel.agent = agent;
  noticeEnd(agent);
  agent.on('message', ([kind]: Buffer) => {
    if (kind === tunnelFrames.exit || kind === tunnelFrames.error) tunnel.isOver = true;
  });
  passMessages(client, agent, limits.tunnelQueueBytesMax);
  passMessages(agent, client, limits.tunnelQueueBytesMax);
  agent.on('close', () => {
    const { node } = tunnel;
    if (!tunnel.isOver) fail(tunnel, `The connection to node ${node} was lost.`);
    else client.close();
  });
}

function fail(tunnel: Tunnel, reason: string): void {
  const { client, agent } = tunnel;
  if (!tunnel.isOver && client.readyState === client.OPEN) client.send(encodeFrame('error', reason));
  tunnel.isOver = true;
  client.close();
  client.removeAllListeners('message');
  client.resume(); // Reads its response to the close.
  agent?.terminate();
}

/** Describes a request for the audit, without the arguments of a command (J4). */
function actionOf(request: TunnelRequest): string {
  switch (request.kind) {
    case 'exec':
      return `ran ${request.command[0]?.slice(0, limits.operationPathCharsMax)} in`;
    case 'forward':
      return `was connected with port ${request.port} of`;
    case 'read':
      return `copied ${request.path.slice(0, limits.operationPathCharsMax)} from`;
    case 'write':
      return `copied to ${request.path.slice(0, limits.operationPathCharsMax)} of`;
    default:
      return unreachable(request);
  }
}

function parsedRequest(data: Buffer): TunnelRequest | undefined {
  try {
    return tunnelRequestSchema.safeParse(JSON.parse(data.toString())).data;
  } catch {
    return undefined; // no JSON
  }
}

const isRunning = ({ status }: Assignment): boolean =>
  status.state === 'running' || status.state === 'starting';

/** Ready ones first, then the newest revision, then the first replica. */
const byUse = (a: Assignment, b: Assignment): number =>
  Number(isReady(b)) - Number(isReady(a)) || b.spec.revision - a.spec.revision || a.spec.index - b.spec.index;

const isReady = ({ status }: Assignment): boolean => status.state === 'running' && status.ready !== false;
