// Tunnels to this node's replicas, volumes and model gateway. The leader requests each one, and the agent opens a connection for it to the peer
// of its session.
// Owns: the open tunnels. Does not own: the programs and files at their ends (runtime.ts).
//
// N1. Tunnels close with the session, since the leader that connected them is gone.
// N2. The next agent kills programs that a killed agent left behind.
// N3. A program is killed when its replica's process exits or its user disconnects.

import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { dirname } from 'node:path';
import { PassThrough, type Readable, type Writable } from 'node:stream';
import type { WebSocket } from 'ws';
import { unreachable } from '../../src/lib/assert.ts';
import { messageOf, OrionError } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { relayHeader, tunnelHeader } from '../../src/model/capabilities.ts';
import { openWebSocket } from '../../src/platform/net/peer-sockets.ts';
import { connectLoopback } from '../../src/platform/net/sockets.ts';
import { FrameSocket, writeTo } from '../../src/platform/tunnels/frame-socket.ts';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import { type TunnelFrame } from '../../src/protocol/agent/tunnel-frames.ts';
import { type Storage, terminalSizeSchema, type TunnelRequest } from '../../src/protocol/agent/tunnel.ts';
import { prefaceOf } from '../checks/probes.ts';
import { endLeftIf } from '../hooks/left-programs.ts';
import type { Lifecycle } from '../lifecycle.ts';
import { agentLimits } from '../limits.ts';
import type { ModuleHost } from '../module.ts';
import type { LiveReplica } from '../replicas/supervisor.ts';
import { attachedVariable } from '../runtimes/process/process-table.ts';
import { isSameHandle } from '../runtimes/runtime.ts';
import type { Pausing } from '../volumes/pausing/pausing.ts';

type Message = Extract<AgentDown, { type: 'tunnel' }>;
type RequestOf<Kind extends TunnelRequest['kind']> = Extract<TunnelRequest, { kind: Kind }>;

interface TunnelsOptions extends ModuleHost {
  readonly pausing: Pausing;
  readonly openGateway: () => Promise<Socket>;
  /** `orion cp` while no replica runs. */
  readonly copyInVolume: (
    request: RequestOf<'read' | 'write'> & { readonly storage: Storage },
    ...tunnel: [frames: FrameSocket, signal: AbortSignal, input: Readable]
  ) => Promise<void>;
}

/** What is at the end of a tunnel. */
interface End {
  readonly onFrame: (frame: TunnelFrame) => void | Promise<void>;
  /** Called when the tunnel closes for any reason. */
  readonly close: () => void;
}

interface Tunnel {
  readonly replica: LiveReplica;
  readonly pausing: Pausing;
  /** Kills the program, if there is one (N3). */
  onReplicaGone: () => void;
}

/** Ctrl-D, which ends a terminal's input. */
const endOfTransmission = '\x04';

export class Tunnels implements Lifecycle {
  readonly #options: TunnelsOptions;
  readonly #sockets = new Set<WebSocket>();
  /** Those to replicas. */
  readonly #open = new Set<Tunnel>();

  constructor(options: TunnelsOptions) {
    this.#options = options;
    endLeftIf(options.agentId, (variables, pid) => variables.includes(`${attachedVariable}=${pid}`)); // N2
    options.on('tunnel', (message) => this.#onRequest(message));
    options.on('models.connect', ({ id }) =>
      this.#connect(id, (socket) =>
        serve(socket, async (frames) => socketEnd(await options.openGateway(), frames)),
      ),
    );
  }

  #onRequest({ id, assignmentId, request, storage }: Message): void {
    const replica = this.#options.supervisor().liveOf(assignmentId);
    if (replica === undefined && storage !== undefined && 'path' in request)
      return this.onTransfer(id, (...tunnel) =>
        this.#options.copyInVolume({ ...request, storage }, ...tunnel),
      );
    this.#connect(id, (socket) => {
      if (replica === undefined)
        return refuse(
          socket,
          'The replica is no longer running. If a rollout replaces it, try again when that is complete.',
        );
      const tunnel = { replica, pausing: this.#options.pausing, onReplicaGone: () => {} };
      this.#open.add(tunnel);
      socket.once('close', () => this.#open.delete(tunnel));
      serve(socket, (frames) => openEnd(tunnel, frames, request));
    });
  }

  /** Opens a tunnel for a download or an upload. The signal of `run` is aborted when the tunnel closes. */
  onTransfer(
    id: string,
    run: (frames: FrameSocket, signal: AbortSignal, input: Readable) => Promise<void>,
  ): void {
    this.#connect(id, (socket) => {
      const closed = new AbortController();
      const input = new PassThrough();
      const frames = new FrameSocket(socket, {
        onFrame: forwardTo(input),
        onClose: () => closed.abort(),
      });
      void run(frames, closed.signal, input)
        .finally(() => input.destroy())
        .then(
          () => frames.end('exit', '0'),
          (error: unknown) => frames.end('error', messageOf(error)),
        );
    });
  }

  #connect(id: string, onOpen: (socket: WebSocket) => void): void {
    const { peers, credentials, lookup, log } = this.#options;
    const { url, relay } = peers.taken;
    const socket = openWebSocket({ target: url, security: credentials.current }, '/ws/tunnel', {
      lookup,
      handshakeTimeout: limits.tunnelOpenMs,
      maxPayload: limits.tunnelFrameBytesMax,
      perMessageDeflate: false,
      headers: { [tunnelHeader]: id, ...(relay && { [relayHeader]: '1' }) },
    });
    socket.on('error', (error) => log({ error: messageOf(error) }, 'a tunnel failed'));
    socket.once('open', () => {
      if (this.#sockets.size >= limits.tunnelsMax)
        return refuse(socket, 'Too many connections to this node.');
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
      onOpen(socket);
    });
  }

  /** Kills the programs whose replica's process has exited (N3). */
  onStatus(): void {
    for (const { replica, onReplicaGone } of this.#open) {
      const now = this.#options.supervisor().liveOf(replica.assigned.assignmentId);
      if (now === undefined || !isSameHandle(now.process, replica.process)) onReplicaGone();
    }
  }

  /** Closes all tunnels with their session (N1). */
  onSessionEnd(): void {
    for (const socket of this.#sockets) socket.terminate();
  }
}

/** Writes each frame to `stream`. An empty one ends it. */
function forwardTo(stream: Writable): End['onFrame'] {
  return ({ data }) => (data.length > 0 ? writeTo(stream, data) : void stream.end());
}

function refuse(socket: WebSocket, reason: string): void {
  void new FrameSocket(socket, { onFrame: () => {}, onClose: () => {} }).end('error', reason);
}

function serve(socket: WebSocket, open: (frames: FrameSocket) => Promise<End>): void {
  // Frames that arrive before this end is open are queued.
  let end: End | undefined;
  let isClosed = false;
  const frames = new FrameSocket(socket, {
    onFrame: (frame) => (end === undefined ? opening.then(() => end?.onFrame(frame)) : end.onFrame(frame)),
    onClose: () => {
      isClosed = true;
      end?.close();
    },
  });
  const opening = open(frames).then(
    (opened) => {
      end = opened;
      if (isClosed) opened.close();
    },
    (error: unknown) => frames.end('error', messageOf(error)),
  );
}

function openEnd(tunnel: Tunnel, frames: FrameSocket, request: TunnelRequest): Promise<End> {
  switch (request.kind) {
    case 'exec':
      return run(tunnel, frames, request);
    case 'forward':
      return connectPort(tunnel.replica, frames, request);
    case 'read':
      return readFiles(tunnel.replica, frames, request);
    case 'write':
      return writeFiles(tunnel, frames, request);
    default:
      return unreachable(request);
  }
}

async function run(
  tunnel: Tunnel,
  frames: FrameSocket,
  { command, terminal }: RequestOf<'exec'>,
): Promise<End> {
  const { assigned, ports, runtime } = tunnel.replica;
  const program = await tunnel.pausing.admit(assigned, () =>
    runtime.attach({ assigned, ports, argv: command, ...(terminal !== undefined && { terminal }) }),
  );
  const { input, output, errorOutput } = program;
  let isGone = false;
  tunnel.onReplicaGone = () => {
    isGone = true;
    program.close();
  };
  const written = Promise.all([
    frames.sendAll('output', output),
    errorOutput === undefined ? undefined : frames.sendAll('errorOutput', errorOutput),
  ]);
  void program.ended.then(async (end) => {
    await Promise.race([written, frames.quiet(agentLimits.tunnelRestMs)]);
    for (const stream of [output, errorOutput]) stream?.destroy();
    if (isGone) {
      return frames.end(
        'error',
        `Replica ${assigned.index} of ${assigned.service} ended, so the program was stopped.`,
      );
    }
    return 'code' in end ? frames.end('exit', String(end.code)) : frames.end('error', end.failure);
  });
  return {
    onFrame: ({ kind, data }) => {
      if (kind === 'input' && data.length > 0) return writeTo(input, data);
      if (kind === 'input') {
        if (terminal === undefined) input.end();
        else input.write(endOfTransmission);
      } else if (kind === 'resize') program.resize(terminalSizeSchema.parse(JSON.parse(data.toString())));
      else if (kind === 'signal') program.signal(signalOf(data.toString()));
      return undefined;
    },
    close: () => program.close(),
  };
}

/** Throws for an unknown signal. */
function signalOf(name: string): NodeJS.Signals {
  if (Object.hasOwn(constants.signals, name)) return name as NodeJS.Signals;
  throw new Error('no signal');
}

async function connectPort(
  { assigned, ports }: LiveReplica,
  frames: FrameSocket,
  { port }: RequestOf<'forward'>,
): Promise<End> {
  const number = portOf({ assigned, ports }, port);
  const socket = await connectLoopback(number, { allowHalfOpen: true, noDelay: true }).catch(
    (cause: unknown) => {
      throw new OrionError('CONFLICT', `Nothing is listening on port ${number}: ${messageOf(cause)}`, {
        cause,
      });
    },
  );
  const preface = prefaceOf(number, { assigned, ports });
  if (preface !== undefined) socket.write(preface);
  return socketEnd(socket, frames);
}

function socketEnd(socket: Socket, frames: FrameSocket): End {
  const sent = frames.sendAll('output', socket).then(() => frames.send('output'));
  socket.once('close', () => void sent.then(() => frames.end('exit', '0')));
  return { onFrame: forwardTo(socket), close: () => socket.destroy() };
}

/** By its name, or one of its numbers. Throws NOT_FOUND. */
function portOf({ assigned, ports }: Pick<LiveReplica, 'assigned' | 'ports'>, wanted: string): number {
  const known = assigned.workload.ports;
  const one =
    known.find(({ name }) => name === wanted) ??
    known.find(({ name, port, target }) => [port, target, ports[name]].includes(Number(wanted)));
  const port = one && ports[one.name];
  if (port !== undefined) return port;
  const names = known.map(({ name }) => name).join(', ');
  const has = names === '' ? 'it has none' : `it has ${names}`;
  throw new OrionError('NOT_FOUND', `Service ${assigned.service} has no port ${wanted}: ${has}.`);
}

async function readFiles(
  { assigned, runtime }: LiveReplica,
  frames: FrameSocket,
  { path }: RequestOf<'read'>,
): Promise<End> {
  const tar = await runtime.readPath(assigned, path);
  let failure: unknown;
  tar.once('error', (error) => (failure = error));
  void frames
    .sendAll('output', tar)
    .then(() => (failure === undefined ? frames.end('exit', '0') : frames.end('error', messageOf(failure))));
  return { onFrame: () => {}, close: () => tar.destroy() };
}

/** Reports whether `path` is a directory, and then unpacks the tar file (T4 of src/protocol/agent/tunnel.ts). */
async function writeFiles(
  { replica: { assigned, runtime }, pausing }: Tunnel,
  frames: FrameSocket,
  { path }: RequestOf<'write'>,
): Promise<End> {
  const isDirectory = await runtime.isFolder(assigned, path);
  await frames.send('output', isDirectory ? 'folder' : '');
  const tar = new PassThrough();
  const write = (): Promise<void> => runtime.writePath(assigned, isDirectory ? path : dirname(path), tar);
  void pausing.admit(assigned, write).then(
    () => frames.end('exit', '0'),
    (error: unknown) => frames.end('error', messageOf(error)),
  );
  return { onFrame: forwardTo(tar), close: () => tar.destroy() };
}
