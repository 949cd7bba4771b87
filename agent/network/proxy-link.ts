// The agent's connection to the machine's proxy (src/protocol/agent/proxy-link.ts). The agent starts a proxy if none is running.
//
// Y1. While the link is open, it reconnects after every disconnect and resends its whole state.
// Y2. A proxy that keeps exiting is restarted with back-off, and the agent reports the cause.
// Y3. The proxy keeps running when the agent stops (`close`), unless the node is leaving (`leave`).
// Y4. A proxy on another socket is reused, and then also listens on this agent's. One of another user hands over its ports
//     (takeover.ts).
// Y5. A proxy restores a deleted socket file. One that does not, such as one of release 0.2.0, is killed: it would hold the ports
//     with outdated routes.

import * as fs from 'node:fs';
import type * as net from 'node:net';
import { basename } from 'node:path';
import { backoffMs } from '../../src/lib/backoff.ts';
import { unrefClock } from '../../src/lib/clock.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { proxyLimits } from '../../src/lib/limits.ts';
import type { Log } from '../../src/lib/log.ts';
import { sleep } from '../../src/lib/until.ts';
import { parseTolerant } from '../../src/model/capabilities.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import { readLines } from '../../src/platform/net/lines.ts';
import { soleSocketOf } from '../../src/platform/net/sole-socket.ts';
import { findProxies, type ProxyProcess } from '../../src/platform/process/proxy-processes.ts';
import { trySignal } from '../../src/platform/process/signals.ts';
import { type FromProxy, fromProxySchema, type ToProxy } from '../../src/protocol/agent/proxy-link.ts';
import { hasProc } from '../runtimes/process/process-table.ts';
import type { Users } from '../users/users.ts';
import { type Adoption, type ProxyCommand, spawnProxy, tryProxy } from './proxy-process.ts';
import { connectTo, isInRunDirectory, ownUid, proxyLogOf, releasedSocketOf } from './proxy-socket.ts';
import { takeOver } from './takeover.ts';

/** The program of this build. */
export const proxyProgram = helperPath('proxy');

export interface ProxyLinkOptions {
  /** The socket's path. Throws if there is no usable location. */
  readonly path: () => string;
  /** The proxy's program. */
  readonly program: string;
  /** Default: everything runs as the agent's user. */
  readonly users?: Users | undefined;
  /** The first messages of each connection, starting with `attach`. */
  readonly greeting: () => readonly ToProxy[];
  readonly onMessage: (message: FromProxy) => void;
  /** Called with the reason why no proxy runs. */
  readonly onProblem: (problem: string) => void;
  readonly fraction: () => number;
  readonly log: Log;
}

/** Interval for polling a proxy that was just started. */
const pollMs = 20;
/** Timeout for its start. */
const startMs = 20_000;
/** For a proxy to restore its socket, and between two checks, in milliseconds. */
const restoreMs = 4 * proxyLimits.directoryLookMs;
const restorePollMs = 250;
/** A connection that lasted this long does not count as a failure. */
const stableMs = 10_000;
const pauseMs = { baseMs: 200, maxMs: 60_000 };
/** Timeout for a proxy to receive a leaving node's last message. */
const leaveMs = 1_000;
/** For a killed process to close its sockets, in milliseconds. */
const exitMs = 5_000;
const exitPollMs = 10;

export class ProxyLink {
  readonly #options: ProxyLinkOptions;
  #socket: net.Socket | undefined;
  #closing: AbortController | undefined;

  constructor(options: ProxyLinkOptions) {
    this.#options = options;
  }

  get isOpen(): boolean {
    return this.#closing !== undefined;
  }

  open(): void {
    if (this.#closing !== undefined) return;
    this.#closing = new AbortController();
    void this.#keep(this.#closing.signal);
  }

  /** Dropped without a connection, since the next greeting includes the state. */
  send(message: ToProxy): void {
    if (this.#socket !== undefined) write(this.#socket, message);
  }

  /** A further connection. The proxy passes one that begins with an HTTP request to its model gateway. */
  async openGateway(): Promise<net.Socket> {
    const socket = await this.#connect();
    if (socket === undefined) throw new Error('the proxy of the node does not run');
    return socket.on('error', () => {}); // `close` follows
  }

  /** Sends the greeting again. */
  refresh(): void {
    const socket = this.#socket;
    try {
      if (socket !== undefined) for (const message of this.#options.greeting()) write(socket, message);
    } catch (error) {
      socket?.destroy(error as Error);
    }
  }

  /** The proxy keeps running. */
  close(): void {
    this.#closing?.abort();
    this.#closing = undefined;
    this.#socket?.destroy();
    this.#socket = undefined;
  }

  /**
   * Detaches this node from the proxy, which exits if it has no other nodes. Also reaches a proxy that this agent has not
   * connected to yet.
   */
  async leave(): Promise<void> {
    const path = this.#options.path();
    const known = this.#socket;
    this.#socket = undefined; // Keep it open for this message.
    this.close();
    const socket = known ?? (await this.#connect());
    if (socket === undefined) return;
    socket.on('error', () => {});
    if (known === undefined)
      for (const message of this.#options.greeting().slice(0, 1)) write(socket, message);
    const closed = new Promise((resolve) => socket.once('close', resolve));
    write(socket, { type: 'detach' });
    socket.end();
    socket.resume();
    await Promise.race([closed, sleep(leaveMs, { clock: unrefClock })]);
    socket.destroy();
    if (soleSocketOf(path) !== undefined) return;
    const log = proxyLogOf(path);
    for (const file of [log, `${log}.1`]) fs.rmSync(file, { force: true }); // The proxy has exited.
  }

  /** Reconnects after every disconnect, until the link is closed (Y1). */
  async #keep(closing: AbortSignal): Promise<void> {
    for (let failures = 0; !closing.aborted; failures += 1) {
      const sinceMs = performance.now();
      try {
        const socket = (await this.#connect()) ?? (await this.#recover(closing));
        if (closing.aborted) socket?.destroy();
        else if (socket !== undefined) await this.#talk(socket);
        if (!closing.aborted)
          this.#options.log({}, 'the proxy has exited, or is being replaced by another build');
      } catch (error) {
        const problem = `The proxy of this machine does not run: ${messageOf(error)}`;
        this.#options.log({ error: messageOf(error) }, 'the proxy is not running');
        if (!closing.aborted) this.#options.onProblem(problem); // Y2
      }
      if (performance.now() - sinceMs > stableMs) failures = 0;
      const delayMs = failures === 0 ? 0 : backoffMs(failures - 1, this.#options.fraction(), pauseMs);
      await sleep(delayMs, { signal: closing }).catch(() => {});
    }
  }

  get #command(): ProxyCommand {
    return { program: this.#options.program, user: this.#options.users?.proxy };
  }

  get #uid(): number {
    return this.#options.users?.proxy?.uid ?? ownUid;
  }

  /** Undefined if no proxy of the right user responds, on this agent's socket or another (Y4). */
  async #connect(): Promise<net.Socket | undefined> {
    const path = this.#options.path();
    const attempt = (to: string): Promise<net.Socket | undefined> => connectTo(soleSocketOf(to), this.#uid);
    let socket = await attempt(path);
    if (socket !== undefined) return socket;
    const others = hasProc
      ? this.#proxies().filter(({ uid }) => uid === this.#uid)
      : [{ path: releasedSocketOf(path) }];
    for (const other of others) socket ??= await attempt(other.path);
    return socket;
  }

  #proxies(): readonly ProxyProcess[] {
    return proxiesFor(this.#options.path(), this.#options.users);
  }

  /** Y4, Y5. Throws if no proxy can be started. */
  async #recover(closing: AbortSignal): Promise<net.Socket | undefined> {
    const { path, greeting, log } = this.#options;
    const others = this.#proxies();
    if (others.length > 0) await tryProxy(this.#command, startMs); // Outdated routes are better than none.
    const foreign = others.find(({ uid }) => uid !== this.#uid);
    try {
      if (foreign !== undefined) {
        await takeOver(foreign, greeting(), async (channel) =>
          (await this.#start(closing, { channel, greeting: greeting() }))?.destroy(),
        );
      }
    } catch (error) {
      log({ pid: foreign?.pid, error: messageOf(error) }, 'cannot take over from the proxy of another user');
    }
    for (let waitedMs = 0; !closing.aborted; waitedMs += restorePollMs) {
      const proxies = this.#proxies();
      const socket = await this.#connect();
      if (socket !== undefined) return socket;
      if (waitedMs >= restoreMs || !proxies.some((proxy) => proxy.path === path())) {
        await killProxies(proxies, log);
        return this.#start(closing);
      }
      await sleep(restorePollMs, { clock: unrefClock });
    }
    return undefined;
  }

  /** Y5. `pid`: of the proxy in use. Its predecessor is its parent, and its successor its child. */
  #killRivals(path: string, pid: number): void {
    const proxies = proxiesFor(path, this.#options.users);
    const own = proxies.find((proxy) => proxy.pid === pid);
    if (own === undefined) return;
    const rivals = proxies.filter(
      (proxy) => ![pid, own.parentPid].includes(proxy.pid) && proxy.parentPid !== pid,
    );
    void killProxies(rivals, this.#options.log);
  }

  /** Several agents may do this at once, and one of their proxies survives. Throws if none does. */
  async #start(closing: AbortSignal, adoption?: Adoption): Promise<net.Socket | undefined> {
    const path = this.#options.path();
    const proxy = spawnProxy(this.#command, path, adoption);
    for (const untilMs = performance.now() + startMs; performance.now() < untilMs && !closing.aborted;) {
      const socket = await connectTo(soleSocketOf(path), this.#uid);
      if (socket !== undefined) return socket;
      if (proxy.failure() !== undefined) throw new Error(proxy.failure());
      await sleep(pollMs, { clock: unrefClock });
    }
    if (closing.aborted) return undefined;
    throw new Error(`it did not answer within ${startMs / 1_000} s; ${proxy.lastLine()}`);
  }

  /** Resolves when the connection closes. */
  #talk(socket: net.Socket): Promise<void> {
    const path = this.#options.path();
    this.#socket = socket;
    socket.on('error', (error) =>
      this.#options.log({ error: messageOf(error) }, 'the link to the proxy failed'),
    );
    const closed = new Promise<void>((resolve) => {
      socket.once('close', () => {
        if (this.#socket === socket) this.#socket = undefined;
        resolve();
      });
    });
    let pid: number | undefined;
    readLines(socket, proxyLimits.linkMessageBytesMax, (line) => {
      const message = parse(line);
      if (message === undefined) socket.destroy(new Error('the proxy sent an invalid message'));
      if (message === undefined || message === 'unknown') return;
      this.#options.onMessage(message);
      if (message.type !== 'listening' || message.pid === undefined || pid !== undefined) return;
      pid = message.pid;
      this.#killRivals(path, pid);
    });
    socket.resume();
    this.refresh();
    return closed;
  }
}

function write(socket: net.Socket, message: ToProxy): void {
  if (socket.writable) socket.write(`${JSON.stringify(message)}\n`);
  // The proxy is not reading. The next connection resends everything.
  if (socket.writableLength > 2 * proxyLimits.linkMessageBytesMax) socket.destroy();
}

function parse(line: string): FromProxy | 'unknown' | undefined {
  try {
    return parseTolerant(fromProxySchema, JSON.parse(line));
  } catch {
    return undefined;
  }
}

/**
 * Finds all proxies for the socket `path` that this agent, or an earlier one with other flags, may have started. Those of release 0.2.0
 * or of another user, and those that have lost their socket file, do not listen there. They still hold the ports (Y4, Y5).
 */
function proxiesFor(path: string, users: Users | undefined): readonly ProxyProcess[] {
  const uids = new Set([ownUid, users?.proxy?.uid, users?.workloads?.uid]);
  return findProxies().filter(
    (proxy) =>
      basename(proxy.path) === basename(path) &&
      (uids.has(proxy.uid) || isInRunDirectory(proxy.path)) &&
      // An agent with other mounts can reach it.
      (proxy.isReachable || soleSocketOf(`/proc/${proxy.pid}/root${proxy.path}`) === undefined),
  );
}

/** Resolves when their ports are free. */
async function killProxies(proxies: readonly ProxyProcess[], log: Log): Promise<void> {
  const pids = new Set(proxies.map(({ pid }) => pid));
  for (const pid of pids) {
    log({ pid }, 'killing a proxy that this agent cannot use');
    trySignal(pid, 'SIGKILL');
  }
  for (let waitedMs = 0; waitedMs < exitMs && [...pids].some(isAlive); waitedMs += exitPollMs)
    await sleep(exitPollMs);
}

/** False for a zombie, which has one thread and no open files. */
const isAlive = (pid: number): boolean =>
  namesIn(`/proc/${pid}/task`).length > 1 || namesIn(`/proc/${pid}/fd`).length > 0;
