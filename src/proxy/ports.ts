// All listening ports of the proxy.
// Owns: the claims and the listening sockets. Does not own: connections.
//
// P1. Components claim an address and port. One socket may serve several claims (tcp-ports.ts): a connection goes to the claim
//     for its address, if there is one.
// P2. Of two conflicting claims, the earlier wins. The other is reported as a problem, and takes over when the first is released.
// P3. A port that cannot be opened is reported with a hint, and retried.
// P4. A released claim accepts nothing more. Its connections stay open.
// P5. A proxy that replaces another one gets its listening sockets (replacement.ts), and opens none of them itself meanwhile.
// P6. The routed address of a service serves only that same address as a source. The machine's own clients have it
//     (agent/network/names/rules.ts), and the kernel drops it on packets from elsewhere.
// P7. A claim with `delaysTakeover` takes another program's port only after it has been free for a while, so that program can restart.
// P8. A program that has a port only on a bridge of containers or VMs, as Podman's DNS server has 53, is in no client's way.

import { networkInterfaces } from 'node:os';
import { virtualInterface } from '../lib/address.ts';
import { limits, proxyLimits } from '../lib/limits.ts';
import { wildcardOf } from '../model/network/listening-address.ts';
import type { HeldPort } from '../model/network/port-facts-schema.ts';
import { isRoutedAddress } from '../model/network/service-address.ts';
import { defaultRoutes } from '../platform/net/interfaces.ts';
import { describeHolder, listenersOn } from '../platform/net/port-holder.ts';

export interface Place {
  /** `any`: every address of this machine; `loopback`: 127.0.0.1 and ::1; or one address, which may be `0.0.0.0` or `::`. */
  readonly host: string;
  readonly port: number;
}

export interface Claim<Take> extends Place {
  /** For messages, such as `service web`. */
  readonly owner: string;
  readonly take: Take;
  /** P7. Only for TCP. */
  readonly delaysTakeover?: () => boolean;
}

interface ListeningSocket {
  close(): void;
}

export interface Opening<Take, Listener> {
  readonly address: string;
  readonly port: number;
  /** A listening socket from the proxy that this one replaces. */
  readonly inherited: Listener | undefined;
  /** The handler for traffic to `address` that comes from `source`. */
  readonly find: (address: string, source: string) => Take | undefined;
  /** Called when listening succeeds or fails. */
  readonly onResult: (error?: Error) => void;
}

interface PortsOptions<Take, Listener> {
  readonly protocol: 'TCP' | 'UDP';
  /** The addresses that need a socket to serve claims on `hosts`. */
  readonly addressesFor: (hosts: readonly string[]) => readonly string[];
  readonly open: (opening: Opening<Take, Listener>) => Listener;
  /** Called when `problems` may have changed. */
  readonly onChange: () => void;
}

interface Listening<Listener> {
  readonly port: number;
  /** Undefined: another proxy is about to hand it over (P5), or it could not be opened. */
  socket: Listener | undefined;
  /** The result of the last attempt; undefined while it is in flight. */
  result: 'open' | { readonly code: string | undefined } | undefined;
  problem: string | undefined;
  /** The other program that listens there. */
  holder?: string | undefined;
  /** P7: since when the other program has been gone. */
  freeSinceMs?: number | undefined;
}

export class Ports<Take, Listener extends ListeningSocket> {
  readonly #options: PortsOptions<Take, Listener>;
  /** By port and host, the earliest first (P2). */
  readonly #claims = new Map<number, Map<string, Claim<Take>[]>>();
  /** By `ADDRESS PORT`. */
  readonly #listening = new Map<string, Listening<Listener>>();
  /** The previous proxy will pass these sockets on, so this one does not open them (P5). */
  #expected: ReadonlySet<string> = new Set();
  readonly #retry: NodeJS.Timeout;

  constructor(options: PortsOptions<Take, Listener>) {
    this.#options = options;
    this.#retry = setInterval(() => this.openMissing(), proxyLimits.listenRetryMs).unref();
  }

  /** One sentence for each. */
  get problems(): readonly string[] {
    const refused = [...this.#listening.values()].flatMap(({ problem }) => problem ?? []);
    const contested = [...this.#claims.values()].flatMap((hosts) =>
      [...hosts.values()].flatMap(([first, ...others]) =>
        others.map(
          ({ port, owner }) =>
            `${owner} cannot listen on ${this.#options.protocol} port ${port}: ${first?.owner} uses it. Give one of them another port.`,
        ),
      ),
    );
    return [...new Set([...refused, ...contested])];
  }

  get held(): readonly HeldPort[] {
    const protocol = this.#options.protocol === 'TCP' ? 'tcp' : 'udp';
    return [...this.#listening.values()].flatMap(({ port, holder }) =>
      holder === undefined ? [] : { port, protocol, holder },
    );
  }

  /** The listening sockets, by their keys for {@link inherit}. */
  get sockets(): ReadonlyMap<string, Listener> {
    return new Map(
      [...this.#listening].flatMap(([key, { socket, result }]) =>
        socket === undefined || result !== 'open' ? [] : [[key, socket] as const],
      ),
    );
  }

  /** The sockets that other machines can reach, as `PROTOCOL ADDRESS PORT`. */
  get exposed(): readonly string[] {
    return [...this.sockets.keys()]
      .filter((key) => !isRoutedAddress(key) && !/^(127\.|::1 )/.test(key))
      .map((key) => `${this.#options.protocol.toLowerCase()} ${key}`);
  }

  /** The socket that listens at `address`, or for all addresses. */
  socketAt(address: string, port: number): Listener | undefined {
    const { socket, result } =
      this.#listening.get(`${address} ${port}`) ?? this.#listening.get(`any ${port}`) ?? {};
    return result === 'open' ? socket : undefined;
  }

  /** Without `port`: whether any is. */
  isRefused(port?: number): boolean {
    return [...this.#listening.values()].some(
      (one) => one.port === (port ?? one.port) && one.problem !== undefined,
    );
  }

  /** Returns a function that releases the claim. */
  claim(claim: Claim<Take>): () => void {
    const { host, port } = claim;
    const hosts = this.#claims.get(port) ?? new Map<string, Claim<Take>[]>();
    this.#claims.set(port, hosts);
    hosts.set(host, [...(hosts.get(host) ?? []), claim]);
    this.#adjust(port);
    this.#options.onChange();
    return () => {
      const left = (hosts.get(host) ?? []).filter((one) => one !== claim);
      if (left.length > 0) hosts.set(host, left);
      else hosts.delete(host);
      if (hosts.size === 0 && this.#claims.get(port) === hosts) this.#claims.delete(port);
      this.#adjust(port);
      this.#options.onChange();
    };
  }

  /** P5. Announces the keys of sockets that will be inherited. */
  expect(keys: ReadonlySet<string>): void {
    this.#expected = keys;
  }

  inherit(key: string, socket: Listener): void {
    const listening = this.#listening.get(key);
    if (listening === undefined || listening.socket !== undefined) socket.close();
    else this.#open(key, listening, socket);
  }

  /** All inherited sockets have arrived. */
  endInheritance(): void {
    this.#expected = new Set();
    this.openMissing();
  }

  /** Accepts nothing more. */
  close(): void {
    clearInterval(this.#retry);
    this.#claims.clear();
    for (const { port } of this.#listening.values()) this.#adjust(port);
  }

  #adjust(port: number): void {
    const wanted = this.#options
      .addressesFor([...(this.#claims.get(port)?.keys() ?? [])])
      .map((address) => `${address} ${port}`);
    // Close conflicting sockets first.
    for (const [key, listening] of this.#listening) {
      if (listening.port !== port || wanted.includes(key)) continue;
      this.#listening.delete(key);
      const { socket } = listening;
      listening.socket = undefined;
      socket?.close();
    }
    for (const key of wanted) {
      if (this.#listening.has(key)) continue;
      const listening: Listening<Listener> = {
        port,
        socket: undefined,
        result: undefined,
        problem: undefined,
      };
      this.#listening.set(key, listening);
      if (!this.#expected.has(key)) this.#open(key, listening);
    }
  }

  /** P3. The machine's addresses may have changed, too. */
  openMissing(): void {
    for (const port of this.#claims.keys()) this.#adjust(port);
    for (const [key, listening] of this.#listening) {
      if (listening.socket !== undefined || this.#expected.has(key)) continue;
      if (!this.#isTakeoverDelayed(listening)) this.#open(key, listening);
    }
  }

  /** Whether the port must stay free a while longer, so that its former program can restart (P7). */
  #isTakeoverDelayed(listening: Listening<Listener>): boolean {
    const { port, result } = listening;
    if (typeof result !== 'object' || result.code !== 'EADDRINUSE') return false;
    const claims = [...(this.#claims.get(port)?.values() ?? [])].flat();
    if (!claims.some(({ delaysTakeover }) => delaysTakeover?.())) return false;
    const nowMs = performance.now();
    listening.freeSinceMs = listenersOn(port).length > 0 ? undefined : (listening.freeSinceMs ?? nowMs);
    return nowMs - (listening.freeSinceMs ?? nowMs) < proxyLimits.takeoverDelayMs;
  }

  #open(key: string, listening: Listening<Listener>, inherited?: Listener): void {
    const { port } = listening;
    const address = key.slice(0, key.indexOf(' '));
    const { protocol, onChange, open } = this.#options;
    const socket = open({
      address,
      port,
      inherited,
      find: (at, source) =>
        isRoutedAddress(at) && source !== at ? undefined : this.#claimAt(at, port)?.take, // P6
      onResult: (error) => {
        if (listening.socket !== socket) {
          if (error === undefined) socket.close(); // released meanwhile
          return;
        }
        const { result } = listening;
        if (error === undefined) {
          listening.result = 'open';
          listening.problem = undefined;
          listening.holder = undefined;
        } else {
          listening.socket = undefined;
          const { code } = error as NodeJS.ErrnoException;
          if (typeof result === 'object' && result.code === code) return;
          const owner = this.#claimAt(address, port)?.owner ?? '';
          listening.result = { code };
          if (code === 'EADDRINUSE' && isOfBridge(address)) return; // P8
          const holder = code === 'EADDRINUSE' ? holderOf(port, protocol) : undefined;
          listening.holder = holder;
          listening.problem = explainListening({ error, address, port, owner, protocol, holder });
        }
        onChange();
      },
    });
    listening.socket = socket;
  }

  /** Finds the claim for the address of a connection, or else a wider one (P1). */
  #claimAt(address: string, port: number): Claim<Take> | undefined {
    const hosts = this.#claims.get(port);
    const isLocal = address === '127.0.0.1' || address === '::1';
    const [claim] =
      hosts?.get(address) ??
      (isLocal ? hosts?.get('loopback') : undefined) ??
      hosts?.get(wildcardOf(address)) ??
      hosts?.get('any') ??
      [];
    return claim;
  }
}

interface Refused {
  readonly error: NodeJS.ErrnoException;
  readonly address: string;
  readonly port: number;
  readonly owner: string;
  readonly protocol: 'TCP' | 'UDP';
  readonly holder: string | undefined;
}

const isOfBridge = (address: string): boolean =>
  Object.entries(networkInterfaces()).some(
    ([name, entries = []]) =>
      virtualInterface.test(name) &&
      name !== defaultRoutes()[0]?.device &&
      entries.some((one) => one.address === address),
  );

const holderOf = (port: number, protocol: Refused['protocol']): string =>
  ((protocol === 'TCP' ? describeHolder(port) : undefined) ?? 'another program').slice(
    0,
    limits.proxyProblemChars,
  );

/**
 * Explains why a port cannot be opened, and how to fix it. Undefined if the machine merely lacks the address: `address` of a port
 * may be that of another node.
 */
function explainListening({ error, address, port, owner, protocol, holder }: Refused): string | undefined {
  const what = `${owner} cannot listen on ${protocol} port ${port} on this machine`;
  switch (error.code) {
    case 'EADDRINUSE': {
      const hint =
        owner === 'routes'
          ? 'They take over once it has stopped'
          : 'Stop that program, or choose another port';
      return `${what}: ${holder} listens there. ${hint}.`;
    }
    case 'EACCES':
      return `${what}: this user may not open ports below 1024. Run the agent as root, or allow it with \`sysctl net.ipv4.ip_unprivileged_port_start=${port}\`.`;
    case 'EADDRNOTAVAIL':
    case 'EAFNOSUPPORT':
      // Some systems have only 127.0.0.1 of the loopback range.
      return address.startsWith('127.') ? `${what}: it has no address ${address}.` : undefined;
    default:
      return `${what}: ${error.message}.`;
  }
}
