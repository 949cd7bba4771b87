// Detects dead machines at the other end of relayed connections. TCP would take minutes, and the leader may have died, too.
//
// H1. A machine is probed only while it has connections and none of them receives data. A probe connects to its relay port, which the
//     kernel accepts even if the proxy is busy, and sends an empty line, which proxies of all releases refuse.
// H2. A machine that is silent briefly is suspect. Only work that another replica can repeat leaves it, so an error is cheap.
// H3. A machine that stays silent is lost, and its connections are reset. The node's state in the cluster plays no part: a node is
//     also `down` if only its agent has stopped.
// H4. Time is counted in ticks, so that a pause of this process is not taken for the silence of others.

import '../platform/net/address-attempts.ts';
import { connect, type Socket } from 'node:net';
import { assert } from '../lib/assert.ts';
import { limits } from '../lib/limits.ts';
import type { NetworkRowOf } from '../model/network/network-rows.ts';
import { reset } from './splice.ts';

export const reachabilityLimits = {
  /** Also the interval between probes while a response is due. */
  tickMs: 200,
  /** The interval between probes otherwise. */
  idleProbeMs: 1_000,
  /** Silence of the kernel, or of the proxy, after which a machine is suspect. */
  kernelSilenceMs: 800,
  proxySilenceMs: 3_000,
  /** Silence after which it is lost. */
  lostMs: 8_000,
  /** A suspect machine without connections is probed for this long after the last request that avoided it. */
  forgetMs: 10_000,
} as const;

const { tickMs, idleProbeMs, kernelSilenceMs, proxySilenceMs, lostMs, forgetMs } = reachabilityLimits;
assert(idleProbeMs + lostMs < limits.nodeDownMs, 'flows to a dead node end before its replicas move');

type RelayAddress = NetworkRowOf['node'];

/** Any other error is a response, such as a refusal, or a local problem, such as a lack of file descriptors. */
const silentCodes = new Set(['EHOSTUNREACH', 'EHOSTDOWN', 'ENETUNREACH', 'ENETDOWN', 'ETIMEDOUT']);

export const relayKeyOf = ({ address, port }: RelayAddress): string => `${address} ${port}`;

export class Reachability {
  readonly #machines = new Map<string, Machine>();
  readonly #listeners = new Set<() => void>();
  #timer: NodeJS.Timeout | undefined;
  /** Keeps the lookups out of the path of ordinary requests. */
  hasSuspects = false;

  /** Watches a TCP connection to or from the proxy at `relay` until it closes. It must have a listener for errors. */
  watch(relay: RelayAddress, socket: Socket): void {
    const machine = this.#machines.get(relayKeyOf(relay)) ?? new Machine(relay);
    this.#machines.set(relayKeyOf(relay), machine);
    machine.add(socket);
    this.#timer ??= setInterval(() => this.#tick(), tickMs).unref();
  }

  isSuspect(relay: RelayAddress): boolean {
    const machine = this.#machines.get(relayKeyOf(relay));
    if (machine === undefined) return false;
    machine.unusedMs = 0;
    return machine.isSuspect;
  }

  /** Calls `listener` on every tick while a machine is suspect. */
  onSuspicion(listener: () => void): void {
    this.#listeners.add(listener);
  }

  #tick(): void {
    for (const [key, machine] of this.#machines) if (!machine.tick()) this.#machines.delete(key);
    this.hasSuspects = [...this.#machines.values()].some(({ isSuspect }) => isSuspect);
    if (this.hasSuspects) for (const listener of this.#listeners) listener();
    if (this.#machines.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}

class Machine {
  readonly #relay: RelayAddress;
  /** With their byte counts at the last tick. */
  readonly #sockets = new Map<Socket, { read: number; written: number }>();
  /** Since the first unanswered probe, if there is one. */
  #silence: { kernelMs: number; proxyMs: number } | undefined;
  #nextProbeMs = 0;
  /** Until it has, a firewall may be dropping the probes, and silence proves nothing about connections that it opened. */
  #hasAccepted = false;
  unusedMs = 0;

  constructor(relay: RelayAddress) {
    this.#relay = relay;
  }

  get isSuspect(): boolean {
    const { kernelMs = 0, proxyMs = 0 } = this.#silence ?? {};
    return kernelMs >= kernelSilenceMs || proxyMs >= proxySilenceMs; // H2
  }

  add(socket: Socket): void {
    this.#sockets.set(socket, { read: 0, written: 0 });
    this.#nextProbeMs = 0;
    if (socket.connecting) socket.once('connect', () => (this.#hasAccepted = true));
  }

  /** False if it needs no further ticks. */
  tick(): boolean {
    const { hasRead, hasWritten } = this.#sample();
    if (hasRead) this.#silence = undefined;
    this.unusedMs += tickMs;
    if (this.#sockets.size === 0 && (this.#silence === undefined || this.unusedMs > forgetMs)) return false;
    const silence = this.#silence;
    if (silence !== undefined) {
      silence.kernelMs += tickMs; // H4
      silence.proxyMs += tickMs;
      if (silence.proxyMs >= lostMs && this.#hasAccepted) this.#resetAll(); // H3
    }
    const isDue = silence === undefined ? hasRead || hasWritten : silence.proxyMs < lostMs;
    this.#nextProbeMs = isDue ? 0 : this.#nextProbeMs - tickMs;
    if (this.#nextProbeMs <= 0 && !(hasRead && this.#hasAccepted)) this.#probe(); // H1
    return true;
  }

  #sample(): { readonly hasRead: boolean; readonly hasWritten: boolean } {
    let [hasRead, hasWritten] = [false, false];
    for (const [socket, last] of this.#sockets) {
      const { bytesRead, bytesWritten } = socket;
      hasRead ||= bytesRead > last.read;
      hasWritten ||= bytesWritten > last.written;
      last.read = bytesRead;
      last.written = bytesWritten;
      if (socket.destroyed) this.#sockets.delete(socket);
    }
    return { hasRead, hasWritten };
  }

  #probe(): void {
    this.#nextProbeMs = idleProbeMs;
    this.#silence ??= { kernelMs: 0, proxyMs: 0 };
    const probe = connect({ host: this.#relay.address, port: this.#relay.port, timeout: lostMs }).unref();
    const onResponse = (): void => {
      this.#silence = undefined;
      probe.destroy();
    };
    probe.once('connect', () => {
      this.#hasAccepted = true;
      if (this.#silence !== undefined) this.#silence.kernelMs = 0;
      probe.write('\n');
    });
    probe.once('data', onResponse).once('end', onResponse);
    probe.once('timeout', () => probe.destroy());
    probe.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
      if (!silentCodes.has(code)) onResponse();
    });
  }

  #resetAll(): void {
    for (const socket of this.#sockets.keys()) {
      if (socket.connecting) continue; // It has its own timeout.
      reset(socket);
      // A local reset raises no error, and readers would take the close for the end of the data.
      socket.emit('error', new Error('its machine does not respond'));
    }
  }
}
