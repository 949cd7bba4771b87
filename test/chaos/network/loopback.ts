// A network without root: all hosts share 127.0.0.1, and a proxy in this process carries the connections between them.
// A proxy cannot lose bytes of a TCP stream. It holds them back instead, as retransmission would.
// Only Node programs use it (preload/through-proxy.ts).

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { present } from '../../../src/lib/assert.ts';
import { freePorts } from '../../e2e/ports.ts';
import { projectRoot } from '../../e2e/program.ts';
import type { Delay } from '../../hosts/delay.ts';
import type { Heal, Host, Link, Network } from './network.ts';

const address = '127.0.0.1';
const preloadUrl = pathToFileURL(join(projectRoot, 'dist/test/chaos/preload/through-proxy.js')).href;
/** The shortest retransmission time-out of Linux. */
const retransmitMs = 200;
/** Per direction of a connection; then the sender has to wait. */
const heldBytesMax = 1024 ** 2;

/** One direction of a connection. */
interface Flow {
  readonly link: Link;
  readonly source: Socket;
  readonly sink: Socket;
}

export class LoopbackNetwork implements Network {
  readonly #hosts = new Map<string, Host>();
  readonly #ports = new Map<string, readonly [number, number]>();
  readonly #servers: Server[] = [];
  readonly #flows = new Set<Flow>();
  readonly #drops = new Set<{ readonly links: readonly Link[]; readonly percent: number }>();
  readonly #delays = new Map<Host, Delay>();

  static async start(names: readonly string[]): Promise<Network> {
    const network = new LoopbackNetwork();
    for (const name of names) network.#ports.set(name, (await freePorts(2)) as [number, number]);
    for (const name of names) await network.#addHost(name);
    return network;
  }

  host(name: string): Host {
    return present(this.#hosts.get(name), `${name} is a host`);
  }

  portsOf({ name }: Host): readonly [number, number] {
    return present(this.#ports.get(name), `${name} is a host`);
  }

  async drop(links: readonly Link[], percent: number): Promise<Heal> {
    const rule = { links, percent };
    this.#drops.add(rule);
    return () => void this.#drops.delete(rule);
  }

  async delay(host: Host, delay: Delay): Promise<Heal> {
    this.#delays.set(host, delay);
    return () => void this.#delays.delete(host);
  }

  async halfOpen(host: Host, others: readonly Host[]): Promise<void> {
    for (const flow of this.#flows) {
      if (flow.link[0] !== host || !others.includes(flow.link[1])) continue;
      this.#flows.delete(flow);
      flow.source.destroy();
    }
  }

  async close(): Promise<void> {
    for (const server of this.#servers) server.close();
    for (const { source } of this.#flows) source.destroy();
    this.#drops.clear();
  }

  async #addHost(name: string): Promise<void> {
    const proxyPorts: Record<number, number> = {};
    for (const [other, ports] of this.#ports) {
      for (const port of other === name ? [] : ports)
        proxyPorts[port] = await this.#listen(name, other, port);
    }
    const prefix = [
      'env',
      `NODE_OPTIONS=--import=${preloadUrl}`,
      `CHAOS_PROXY_PORTS=${JSON.stringify(proxyPorts)}`,
    ];
    this.#hosts.set(name, { name, address, prefix, reach: async (url) => url });
  }

  async #listen(from: string, to: string, port: number): Promise<number> {
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ host: address, port, noDelay: true });
      this.#carry({ link: [this.host(from), this.host(to)], source: near, sink: far });
      this.#carry({ link: [this.host(to), this.host(from)], source: far, sink: near });
    });
    this.#servers.push(server);
    await once(server.listen(0, address), 'listening');
    return (server.address() as AddressInfo).port;
  }

  #carry(flow: Flow): void {
    const { link, source, sink } = flow;
    let queue = Promise.resolve();
    let heldBytes = 0;
    const send = (deliver: () => void): void => {
      const dueMs = performance.now() + this.#delayMsOf(link);
      queue = queue.then(() => this.#travel(link, dueMs)).then(deliver);
    };
    this.#flows.add(flow);
    source.on('data', (chunk: Buffer) => {
      heldBytes += chunk.length;
      if (heldBytes > heldBytesMax) source.pause();
      send(() =>
        sink.write(chunk, () => {
          heldBytes -= chunk.length;
          if (heldBytes <= heldBytesMax) source.resume();
        }),
      );
    });
    source.on('error', () => {}); // 'close' follows
    source.on('close', () => {
      const isHalfOpen = !this.#flows.delete(flow);
      if (!isHalfOpen) send(() => sink.destroySoon());
    });
  }

  async #travel(link: Link, dueMs: number): Promise<void> {
    const waitMs = dueMs - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    while (this.#isLost(link)) await sleep(retransmitMs);
  }

  #isLost([from, to]: Link): boolean {
    return [...this.#drops].some(
      ({ links, percent }) =>
        links.some((link) => link[0] === from && link[1] === to) && Math.random() * 100 < percent,
    );
  }

  #delayMsOf(link: Link): number {
    return link
      .flatMap((host) => this.#delays.get(host) ?? [])
      .reduce((sum, { delayMs, jitterMs }) => sum + delayMs + jitterMs * (2 * Math.random() - 1), 0);
  }
}
