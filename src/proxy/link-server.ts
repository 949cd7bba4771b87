// The socket at which agents of this machine speak with the proxy (protocol/proxy-link.ts).
//
// S1. Several agents may start a proxy at once: one of them answers at the socket, and the others end (lib/sole-socket.ts). A proxy that
//     replaces another one leaves no moment without an answer.

import { createServer, type Server, type Socket } from 'node:net';
import { messageOf } from '../lib/errors.ts';
import { proxyLimits } from '../lib/limits.ts';
import { listenAlone } from '../lib/sole-socket.ts';
import { parseTolerant } from '../protocol/capabilities.ts';
import { type FromProxy, type ToProxy, toProxySchema } from '../protocol/proxy-link.ts';
import { readLines } from '../lib/lines.ts';
import type { Attachment } from './local-nodes.ts';

/** The connection of one agent, which has attached its node. */
export interface AgentLink {
  readonly attachment: Attachment;
  tell(message: FromProxy): void;
}

interface LinkServerOptions {
  readonly path: string;
  readonly log: (fields: object, message: string) => void;
  readonly onMessage: (link: AgentLink, message: ToProxy) => void;
}

export class LinkServer {
  readonly #options: LinkServerOptions;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #links = new Set<AgentLink>();
  /** Removes the name of the socket. */
  #release: () => void = () => {};

  constructor(options: LinkServerOptions) {
    this.#options = options;
    this.#server = createServer((socket) => this.#accept(socket));
    this.#server.maxConnections = proxyLimits.linksMax;
  }

  /** The one that attached first comes first. */
  get links(): readonly AgentLink[] {
    return [...this.#links];
  }

  /** False: another proxy answers there (S1). `isSuccessor`: it gives its place to this one. */
  async listen({ isSuccessor = false }: { readonly isSuccessor?: boolean } = {}): Promise<boolean> {
    const release = await listenAlone(this.#server, this.#options.path, { isSuccessor });
    if (release !== undefined) this.#release = release;
    return release !== undefined;
  }

  /** Agents connect again, to the proxy that has the path then. */
  close(): void {
    this.#release();
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #accept(socket: Socket): void {
    this.#sockets.add(socket);
    let link: AgentLink | undefined;
    const { log, onMessage } = this.#options;
    const fail = (error: unknown): void => {
      log({ node: link?.attachment.node, error: messageOf(error) }, 'the connection to an agent failed');
      socket.destroy();
    };
    socket.on('error', fail);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      if (link !== undefined) this.#links.delete(link);
    });
    readLines(socket, proxyLimits.linkMessageBytesMax, (line) => {
      try {
        const message = parseTolerant(toProxySchema, JSON.parse(line));
        if (message === 'unknown') return;
        if (message === undefined) throw new Error('it sent a message of an unknown form');
        if (message.type === 'attach') {
          if (link !== undefined) this.#links.delete(link);
          link = { attachment: message, tell: (told) => tell(socket, told) };
          this.#links.add(link);
        }
        if (link === undefined) throw new Error('its first message is not "attach"');
        onMessage(link, message);
      } catch (error) {
        fail(error);
      }
    });
  }
}

function tell(socket: Socket, message: FromProxy): void {
  if (socket.destroyed) return;
  socket.write(`${JSON.stringify(message)}\n`);
  if (socket.writableLength > proxyLimits.linkQueueBytesMax) socket.destroy(); // it reads nothing
}
