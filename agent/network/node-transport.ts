// Direct connections between nodes, for copies of volumes and of named files.
//
// N1. In a secure cluster, both sides prove the name of their node with the agent's certificate, whose key must be that of
//     a current member. That of a proxy is refused.
// N2. Plain text leaves or enters a machine, or is exchanged with another of its users, only if its agent was started with --insecure.
// N3. A node listens only while it has something to serve.
// N4. It leaves a port to an app that publishes it, also later, and takes the next free one.

import { once } from 'node:events';
import { type FSWatcher, watch } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { isLoopback } from '../../src/lib/address.ts';
import { isErrno, messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { copyPortsTried } from '../../src/model/network/default-ports.ts';
import { appPortsFile, readAppPorts } from '../../src/platform/fs/app-ports-file.ts';
import { isOfOwnUser } from '../../src/platform/net/private-ports.ts';
import { openTcp } from '../../src/platform/net/sockets.ts';
import {
  type DiallingSecurity,
  diallingWith,
  openUnverified,
} from '../../src/platform/pki/agent-dialling.ts';
import type { Credentials } from '../../src/platform/pki/credentials.ts';
import { isAmong, MemberConnections, type Members, noMember } from '../../src/platform/pki/members.ts';
import { TlsListener } from '../../src/platform/pki/tls-listener.ts';
import { verdictOf } from '../../src/platform/pki/tls.ts';

/** Ports to try, for machines that run several agents. */
const portsMax = copyPortsTried;
const connectionsMax = 256;
const connectMs = 10_000;

interface TransportConfig {
  readonly credentials: Credentials | undefined;
  readonly insecure: boolean;
  readonly listens: boolean;
  /** The agent's (N4). */
  readonly directory?: string | undefined;
}

interface TransportOptions {
  readonly firstPort: number;
  readonly members: () => Members | undefined;
  /** `from`: the caller's node; undefined in an insecure cluster. */
  readonly onConnection: (socket: Socket, from: string | undefined) => void;
  readonly onChange: () => void;
  readonly log: Log;
}

export class NodeTransport {
  port: number | undefined;
  /** Why it cannot listen. */
  problem: string | undefined;
  readonly #options: TransportOptions;
  readonly #members = new MemberConnections((node, key) => isAmong(this.#options.members(), node, key));
  #credentials: Credentials | undefined;
  #dialling: DiallingSecurity | undefined;
  #tlsListener = createTlsListener(undefined);
  #isInsecure = false;
  #server: Server | undefined;
  #listening: Promise<void> | undefined;
  #directory: string | undefined;
  #watcher: FSWatcher | undefined;

  constructor(options: TransportOptions) {
    this.#options = options;
  }

  /** Takes effect at once, and resolves when `port` or `problem` is known. */
  async configure({ credentials, insecure, listens, directory }: TransportConfig): Promise<void> {
    this.#directory = directory;
    this.#isInsecure = insecure;
    if (!isDeepStrictEqual(credentials, this.#credentials)) {
      this.#credentials = credentials;
      this.#dialling = credentials && diallingWith(credentials);
      this.#tlsListener = createTlsListener(credentials);
    }
    if (listens) {
      this.#watcher ??= this.#watch();
      this.#maybeGiveWay();
      if (this.#server === undefined) this.#listening = this.#listen();
      return this.#listening;
    }
    this.#watcher?.close();
    this.#watcher = undefined;
    this.#server?.close(); // N3
    this.#server = undefined;
    this.port = undefined;
    this.problem = undefined;
  }

  /** Closes the connections to and from nodes that are no longer members. */
  onMembers(): void {
    this.#members.review();
  }

  async connect({ node, address, port }: { node: string; address: string; port: number }): Promise<Socket> {
    const security = this.#dialling;
    if (security === undefined && !this.#allowsPlainText(address))
      throw new Error(
        'copies to another machine need TLS: run `orion cluster lock`, or pass --insecure to the agents',
      );
    const to = { host: address, port };
    // N1: `refusalOf` verifies the certificate.
    const secure = security && openUnverified(security, to);
    const socket = (secure ?? openTcp(to)).setNoDelay(true);
    const unreachable = new Error(`no response from port ${port} of ${address}: check its firewall`);
    const timer = setTimeout(() => socket.destroy(unreachable), connectMs);
    await once(socket, secure ? 'secureConnect' : 'connect').finally(() => clearTimeout(timer));
    const refusal =
      secure === undefined
        ? this.#allowsUser(socket)
          ? undefined
          : 'it belongs to another user'
        : (security?.refusalOf(secure, [node], ['agent']) ??
          (this.#members.admit(secure) ? undefined : noMember));
    if (refusal === undefined) return socket;
    socket.destroy();
    throw new Error(`port ${port} of ${address} is not node ${node}: ${refusal}`);
  }

  /** Undefined if the kernel has no watches left. Each configuration checks the port, too. */
  #watch(): FSWatcher | undefined {
    if (this.#directory === undefined) return undefined;
    try {
      return watch(this.#directory, { persistent: false }, (_event, name) => {
        if (name === appPortsFile) this.#maybeGiveWay();
      }).on('error', () => {});
    } catch {
      return undefined;
    }
  }

  /** N4. Open connections continue. */
  #maybeGiveWay(): void {
    if (this.port === undefined || !readAppPorts(this.#directory).includes(this.port)) return;
    this.#server?.close();
    this.port = undefined;
    this.#listening = this.#listen();
  }

  async #listen(): Promise<void> {
    const server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
    server.maxConnections = connectionsMax;
    this.#server = server;
    try {
      const port = await listenOnFreePort(server, this.#options.firstPort, readAppPorts(this.#directory));
      server.on('error', (error) =>
        this.#options.log({ error: messageOf(error) }, 'failed to accept a copy'),
      );
      if (this.#server !== server) return void server.close();
      this.port = port;
      this.problem = undefined;
    } catch (error) {
      if (this.#server !== server) return;
      this.#server = undefined; // The next configuration tries again.
      this.problem = messageOf(error);
    }
    this.#options.onChange();
  }

  #accept(raw: Socket): void {
    raw.on('error', () => {});
    const { remoteAddress = '' } = raw;
    const isSecure = this.#credentials !== undefined;
    this.#tlsListener.accept(raw, (socket) => {
      socket.on('error', () => {});
      const verdict = verdictOf(socket);
      const from =
        verdict?.kind === 'trusted' && verdict.identity.role === 'agent' ? verdict.identity.name : undefined;
      const isAllowed = isSecure
        ? from !== undefined && this.#members.admit(socket)
        : this.#allowsPlainText(remoteAddress.replace(/^::ffff:/, '')) && this.#allowsUser(raw);
      if (isAllowed) this.#options.onConnection(socket, from);
      else socket.destroy();
    });
  }

  /** Plain text crosses machines only with `--insecure` (N2). */
  #allowsPlainText(address: string): boolean {
    return this.#isInsecure || isLoopback(address);
  }

  #allowsUser(socket: Socket): boolean {
    return this.#isInsecure || isOfOwnUser(socket);
  }
}

const createTlsListener = (current: Credentials | undefined): TlsListener =>
  new TlsListener({ credentials: { current, onChange: () => () => {} }, isConverting: () => false });

async function listenOnFreePort(
  server: Server,
  firstPort: number,
  ofApps: readonly number[],
): Promise<number> {
  for (let port = firstPort; ; port++) {
    if (ofApps.includes(port)) continue;
    try {
      await once(server.listen({ port, exclusive: true }), 'listening');
      return port;
    } catch (error) {
      if (!isErrno(error, 'EADDRINUSE') || port >= firstPort + portsMax - 1) throw error;
    }
  }
}
