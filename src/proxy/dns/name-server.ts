// A node's DNS server for local programs. It resolves service names and route hosts in local zones, and forwards the rest.
//
// N1. It listens only on loopback, because it would otherwise be an open resolver.
// N2. Its port may be busy briefly during a handover. If it stays busy or is not permitted, the server uses another port.
// N3. It also does so while a service publishes its port over TCP on all addresses. Over UDP they do not conflict (udp-ports.ts).

import type { Answer } from 'dns-packet';
import { isIPv4, isIPv6 } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import { systemClock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import { sleep } from '../../lib/until.ts';
import type { Place } from '../ports.ts';
import type { NetworkTable } from '../table.ts';
import { Forwarder } from './forwarder.ts';
import { nameLimits } from './limits.ts';
import { type Listeners, type ListeningSockets, openListeners, type Respond } from './listeners.ts';
import { fitting, type Question, rcodes, readQuery, type Reply, writeReply } from './messages.ts';
import { resolveService } from './service-names.ts';
import { type ServerAddress, SystemServers } from './system-servers.ts';
import { frameBytesMax } from './tcp-frames.ts';

export interface DnsServerOptions {
  readonly table: NetworkTable;
  readonly log: Log;
  /** Called when `address` or `problems` change. */
  readonly onChange?: () => void;
  /** Whether this proxy takes TCP connections at a port of `::1`. Default: at none. */
  readonly isOpenOnIpv6?: (port: number) => boolean;
  /** Whether the machine has the routed addresses of services. Default: no. */
  readonly isRouted?: () => boolean;
  /** Upstream servers. Default: the machine's DNS servers. */
  readonly servers?: () => readonly ServerAddress[];
  readonly clock?: Clock;
}

/** On loopback, as the addresses of services, but outside their range. */
const host = '127.53.0.1';
const usualPort = 53;

/** The fallback port. If it is busy too, any free port is used. */
const otherPortOf = (port: number): number => port + 10_000;

export class DnsServer {
  readonly #options: DnsServerOptions;
  readonly #clock: Clock;
  readonly #forwarder: Forwarder;
  /** While a service publishes the server's port in one of these, the server uses another port (N3). */
  readonly #published = new Set<Place>();
  #listeners: Listeners | undefined;
  #problem: string | undefined;
  /** Identifies the last call of `listen`; undefined when closed. */
  #run: { readonly port: number } | undefined;
  #cancelRetry: () => void = () => undefined;

  constructor(options: DnsServerOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    const system = new SystemServers({ except: host });
    this.#forwarder = new Forwarder({
      servers: options.servers ?? (() => system.current),
      nowMs: () => this.#clock.monotonicMs(),
    });
  }

  /** Begins to serve at `port`, or at another one if that is taken or not permitted. `inherited`: from the proxy that this one replaces. */
  listen(port: number, inherited?: ListeningSockets): void {
    this.#stop();
    this.#run = { port };
    void this.#open(this.#run, inherited);
  }

  /** N3. Leaves `place` before `claim` opens it. Like `claim`, returns a function that releases it. */
  giveWay(place: Place, claim: () => () => void): () => void {
    if (!['any', '0.0.0.0', host].includes(place.host)) return claim();
    this.#published.add(place);
    if (this.#run !== undefined && this.#listeners?.port === place.port) this.listen(this.#run.port);
    const release = claim();
    return () => {
      release();
      this.#published.delete(place);
    };
  }

  /** For a proxy that replaces this one; undefined while it does not listen. */
  get sockets(): ListeningSockets | undefined {
    return this.#listeners?.sockets;
  }

  /** `127.53.0.1`, or with `:PORT` if that is not 53; undefined while it cannot listen. */
  get address(): string | undefined {
    if (this.#listeners === undefined) return undefined;
    const { port } = this.#listeners;
    return port === usualPort ? host : `${host}:${port}`;
  }

  /** One sentence for each problem. */
  get problems(): readonly string[] {
    return this.#problem === undefined ? [] : [this.#problem];
  }

  close(): void {
    this.#stop();
    this.#run = undefined;
  }

  #stop(): void {
    this.#cancelRetry();
    this.#listeners?.close();
    this.#listeners = undefined;
  }

  /** Listens on the configured port, or on another one if that stays busy or is not permitted (N2). */
  async #open(run: { readonly port: number }, inherited?: ListeningSockets): Promise<void> {
    const { port } = run;
    if (inherited !== undefined && (await this.#tryPort(run, port, inherited)) === undefined) {
      if (this.#run === run && this.#listeners?.port !== port) this.#tryAgainLater(run);
      return;
    }
    const giveUpMs = this.#clock.monotonicMs() + nameLimits.portWaitMs;
    let refusal = await this.#tryPort(run, port);
    while (refusal === 'EADDRINUSE' && this.#run === run && this.#clock.monotonicMs() < giveUpMs) {
      await sleep(nameLimits.portRetryMs, { clock: this.#clock });
      refusal = await this.#tryPort(run, port);
    }
    if (refusal === undefined || this.#run !== run) return;
    for (const other of [otherPortOf(port), 0]) {
      refusal = await this.#tryPort(run, other);
      if (refusal === undefined) break;
    }
    if (this.#run !== run) return;
    if (refusal !== undefined) this.#setProblem(refusal);
    this.#tryAgainLater(run);
  }

  #tryAgainLater(run: { readonly port: number }): void {
    this.#cancelRetry = this.#clock.after(nameLimits.portReturnMs, () => {
      const before = this.#listeners;
      void this.#tryPort(run, run.port).then((refusal) => {
        if (refusal === undefined) before?.close();
        else if (this.#run === run) this.#tryAgainLater(run);
      });
    });
  }

  /** Returns the error code, or undefined if it listens or was closed meanwhile. */
  async #tryPort(
    run: { readonly port: number },
    port: number,
    inherited?: ListeningSockets,
  ): Promise<string | undefined> {
    if (inherited === undefined && this.#isPublished(port)) return 'published';
    try {
      const respond: Respond = (message, by) => this.#respond(message, by);
      const listeners = await openListeners(host, port, respond, inherited);
      if (this.#run !== run) {
        listeners.close();
        return undefined;
      }
      if (this.#isPublished(listeners.port)) {
        listeners.close(); // It was inherited, or published meanwhile.
        return 'published';
      }
      this.#listeners = listeners;
      this.#problem = undefined;
      this.#options.onChange?.();
      return undefined;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code ?? messageOf(error);
    }
  }

  #isPublished(port: number): boolean {
    return [...this.#published].some((place) => place.port === port);
  }

  #setProblem(code: string): void {
    const why =
      code === 'EADDRNOTAVAIL'
        ? `this machine has no address ${host}. On macOS, add it with \`sudo ifconfig lo0 alias ${host}\`.`
        : `no port of ${host} can be opened (${code}).`;
    this.#problem = `Cannot resolve service names: ${why}`;
    this.#options.onChange?.();
  }

  async #respond(message: Buffer, by: 'udp' | 'tcp'): Promise<Buffer | undefined> {
    const query = readQuery(message);
    if (!('question' in query)) return query.answer;
    const { table, isOpenOnIpv6 = () => false, isRouted = () => false, log } = this.#options;
    try {
      const isInternet = query.question.class === 1;
      const own = isInternet
        ? (resolveService(query.question, { table, isOpenOnIpv6, isRouted: isRouted() }) ??
          resolveHost(query.question, table))
        : undefined;
      const answer =
        own === undefined
          ? ((await this.#forwarder.ask(query)) ?? writeReply(query, { rcode: rcodes.failed }))
          : writeReply(query, own);
      return fitting(answer, query, by === 'udp' ? query.bytesMax : frameBytesMax);
    } catch (error) {
      log({ error: messageOf(error) }, 'cannot answer a DNS query');
      return writeReply(query, { rcode: rcodes.failed });
    }
  }
}

const types = { a: 1, aaaa: 28 } as const;

/**
 * Resolves route hosts in zones that the cluster serves (provider `local` of the setting orion-dns). Every node serves them.
 * Undefined if no route in such a zone has this host; the query is then forwarded.
 */
function resolveHost({ name, type }: Question, table: Pick<NetworkTable, 'entries'>): Reply | undefined {
  const [zone] = table
    .entries('zone')
    .filter(([domain]) => name === domain || name.endsWith(`.${domain}`))
    .toSorted(([a], [b]) => b.length - a.length);
  if (zone === undefined) return undefined;
  const anyBelow = `*.${name.slice(name.indexOf('.') + 1)}`;
  const isServed = table.entries('route').some(([, { host }]) => host === name || host === anyBelow);
  if (!isServed) return undefined;
  const nodes = table.entries('node').map(([, { address }]) => address);
  const addresses = nodes.length === 0 ? ['127.0.0.1'] : nodes; // No node is exposed, so this machine serves the route.
  const [, { ttl }] = zone;
  const answers = [...new Set(addresses)].flatMap((data): readonly Answer[] => {
    if (type === types.a && isIPv4(data)) return [{ type: 'A', name, ttl, data }];
    return type === types.aaaa && isIPv6(data) ? [{ type: 'AAAA', name, ttl, data }] : [];
  });
  return { rcode: rcodes.ok, isAuthoritative: true, answers };
}
