// `orion forward SERVICE[/INDEX] LOCAL:PORT…`: forwards local ports to a replica on any node.
//
// F1. The ports listen on loopback only.
// F2. Each connection opens a new tunnel, so it reaches the replica that is running at that time.

import { Option } from 'clipanion';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import type { Service } from '../../../model/objects.ts';
import { ClientCommand } from '../../orion-command.ts';
import { describeError } from '../../output/report.ts';
import { parseReplica, type ReplicaName } from './replica-argument.ts';

interface Forwarded {
  /** 0: a free one. */
  readonly local: number;
  /** Name of the service's port. */
  readonly port: string;
}

export class ForwardCommand extends ClientCommand {
  static override paths = [['forward']];
  static override usage = {
    category: 'Inspection',
    description: 'Forward local ports to a replica.',
    details:
      'PORT is LOCAL:PORT, with a port of the service by name or number. A number alone is used for both; if the service has no such port, its first port is used. :PORT uses a free local port. Runs until interrupted. New connections reach the replica that runs at that time.',
    examples: [
      ['Port http of any replica at 127.0.0.1:8080', '$0 forward web 8080:http'],
      ['Two ports of replica 1', '$0 forward web/1 8080:http 9229:debug'],
    ] as [string, string][],
  };

  replica = Option.String({ name: 'SERVICE[/INDEX]' });
  ports = Option.Rest({ name: 'PORT', required: 1 });

  protected override async run(): Promise<void> {
    const target = parseReplica(this.replica);
    const service = await this.client().get('services', target.service);
    const forwarded = this.ports.map((text) => parsePort(text, service));
    const servers: Server[] = [];
    try {
      for (const { local, port } of forwarded) {
        const take = (socket: Socket): void => void this.#connect(socket, target, port);
        const first = await listen('127.0.0.1', local, take);
        servers.push(first);
        const { port: number } = first.address() as AddressInfo;
        const second = await listen('::1', number, take).catch(() => undefined); // It may have no IPv6.
        if (second !== undefined) servers.push(second);
        this.print(`127.0.0.1:${number} leads to port ${port} of ${this.replica}\n`);
      }
      await Promise.race(servers.map((server) => once(server, 'close')));
    } finally {
      for (const server of servers) server.close();
    }
  }

  /** Opens a new tunnel, which reaches the replica that is running at this time (F2). */
  async #connect(socket: Socket, { service, replica }: ReplicaName, port: string): Promise<void> {
    socket.on('error', () => {}); // `close` follows
    try {
      const tunnel = await this.client().forward(service, port, { replica });
      if (socket.destroyed) return tunnel.close();
      const sent = pipeline(socket, tunnel.input).catch(() => undefined);
      socket.once('close', (hasFailed) => {
        if (hasFailed) tunnel.close();
        else void sent.then(() => tunnel.close()); // Deliver the remaining data first.
      });
      const received = pipeline(tunnel.output, socket).catch(() => undefined);
      await tunnel.ended;
      await Promise.all([sent, received]);
    } catch (error) {
      if (!socket.destroyed) this.say(describeError(error));
      socket.destroy();
    }
  }
}

/** Throws USAGE. */
function parsePort(text: string, { metadata, spec }: Service): Forwarded {
  const [, local, wanted] = /^(\d{0,5})(?::([^:]+))?$/.exec(text) ?? [];
  if (local === undefined || (local === '' && wanted === undefined) || Number(local) > 65_535) {
    throw new OrionError('USAGE', `"${text}" is not a valid port: write 8080:http, or 8080`);
  }
  const { ports } = spec;
  const number = Number(wanted ?? local);
  const named = ports.find(({ name }) => name === wanted);
  const port = named ?? ports.find((one) => one.port === number || one.target === number);
  const found = port ?? (wanted === undefined ? ports[0] : undefined);
  if (found !== undefined) return { local: Number(local), port: found.name };
  const names = ports.map(({ name }) => name).join(', ');
  const has = names === '' ? 'it has none' : `it has ${names}`;
  throw new OrionError('USAGE', `service ${metadata.name} has no port ${wanted ?? text}: ${has}`);
}

/** Listens on a loopback address (F1). Throws USAGE. */
async function listen(host: string, port: number, take: (socket: Socket) => void): Promise<Server> {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, take);
  server.listen({ host, port });
  try {
    await once(server, 'listening');
  } catch (error) {
    throw new OrionError('USAGE', `cannot listen at port ${port}: ${messageOf(error)}`, { cause: error });
  }
  return server;
}
