// The tunnel: carries the connections of DRBD between an owner and its mirror, with the mutual TLS of their
// agents (K2 of drbd.ts). Argument: the socket on which an agent configures it (tunnel.ts).
//
// Each write of a synchronous volume waits for it. So it outlasts its agent, and uses no disk. It exits once
// it has nothing to do.

import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { setPriority } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../../src/lib/errors.ts';
import { defaultPorts } from '../../../src/model/network/default-ports.ts';
import { openTcp } from '../../../src/platform/net/sockets.ts';
import { NodeTransport } from '../../network/node-transport.ts';
import { loopbackPorts } from './drbd.ts';
import type { Passage, TunnelConfig, TunnelStatus } from './tunnel.ts';

/** A connection begins with the key of its passage, padded to this length. */
const keyBytes = 256;
const keyMs = 10_000;
const idleMs = 60_000;
/** About as long as DRBD waits for a silent peer. */
const silenceMs = 3_000;

const [path = ''] = process.argv.slice(2);
let config: TunnelConfig | undefined;
/** To other nodes. */
const connections = new Set<Socket>();
/** On the owner, by key: where DRBD connects. */
const entrances = new Map<
  string,
  { readonly passage: Passage; readonly server: Server; problem?: string | undefined }
>();

const transport = new NodeTransport({
  firstPort: defaultPorts.mirrors,
  members: () => config?.members,
  onConnection: (socket, from) => void admit(socket, from).catch(() => socket.destroy()),
  onChange: () => {},
  log: () => {},
});

const idle = setTimeout(() => {
  if (connections.size === 0 && config?.listens !== true && entrances.size === 0) process.exit(0);
}, idleMs);

/**
 * To a bound owner, a mirror that hangs up falls silent. Its writes then stall, and its flushes end, before
 * it freezes (K3 of drbd.ts).
 */
function join(local: Socket, remote: Socket, isBound: () => boolean = () => false): void {
  connections.add(remote);
  remote.once('close', () => {
    connections.delete(remote);
    idle.refresh();
    if (isBound()) setTimeout(() => local.destroy(), silenceMs);
    else local.destroy();
  });
  for (const [from, to] of [
    [local, remote],
    [remote, local],
  ] as const) {
    const end = (): void => void [from.destroy(), remote.destroy()];
    from.setNoDelay(true).on('error', end).on('end', end).on('close', end).pipe(to, { end: false });
  }
}

/** On the mirror. `from` is undefined in an insecure cluster. */
async function admit(socket: Socket, from: string | undefined): Promise<void> {
  const signal = AbortSignal.timeout(keyMs);
  let bytes: Buffer | null;
  while ((bytes = socket.read(keyBytes) as Buffer | null) === null)
    await once(socket, 'readable', { signal });
  const passage = config?.passages.find(
    ({ key, node, to }) => to === undefined && key === String(bytes).trimEnd() && node === (from ?? node),
  );
  if (passage === undefined) socket.destroy();
  else join(openTcp({ host: passage.host, port: loopbackPorts.kernel }), socket);
}

async function forward(local: Socket, key: string): Promise<void> {
  local.on('error', () => {});
  const entrance = entrances.get(key);
  if (entrance?.passage.to === undefined) return void local.destroy();
  try {
    const remote = await transport.connect({ node: entrance.passage.node, ...entrance.passage.to });
    entrance.problem = undefined;
    if (local.destroyed || entrances.get(key) !== entrance) return void [local.destroy(), remote.destroy()];
    remote.write(key.padEnd(keyBytes));
    join(local, remote, () => !entrances.has(key));
  } catch (error) {
    entrance.problem = messageOf(error);
    local.destroy();
  }
}

async function configure(next: TunnelConfig): Promise<TunnelStatus> {
  config = { ...next, members: next.members ?? config?.members };
  idle.refresh();
  const problems: Record<string, string> = {};
  for (const [key, { passage, server }] of entrances) {
    if (next.passages.some((one) => isDeepStrictEqual(one, passage))) continue;
    server.close();
    entrances.delete(key);
  }
  // After `orion cluster lock`, the next link has TLS.
  for (const socket of connections)
    if (next.credentials !== undefined && !('encrypted' in socket)) socket.destroy();
  transport.onMembers();
  await transport.configure(next);
  for (const passage of next.passages) {
    const { key, host, to } = passage;
    let problem = to === undefined ? transport.problem : entrances.get(key)?.problem;
    if (to !== undefined && !entrances.has(key)) {
      const server = createServer((local) => void forward(local, key)).on('error', () => {});
      await once(server.listen({ host, port: loopbackPorts.tunnel }), 'listening').then(
        () => entrances.set(key, { passage, server }),
        (error: unknown) => (problem = messageOf(error)),
      );
    }
    if (problem !== undefined) problems[key] = problem;
  }
  return { port: transport.port, problems };
}

async function serve(socket: Socket): Promise<void> {
  let text = '';
  await once(
    socket.setEncoding('utf8').on('data', (part: string) => (text += part)),
    'end',
  );
  socket.end(JSON.stringify(await configure(JSON.parse(text) as TunnelConfig)));
}

// A late ping ends a link, and the copier shares this cgroup.
if (process.getuid?.() === 0) setPriority(-15);
rmSync(path, { force: true });
createServer(
  { allowHalfOpen: true },
  (socket) => void serve(socket.on('error', () => {})).catch(() => socket.destroy()),
).listen(path, () => process.stdout.on('error', () => {}).write('\n'));
