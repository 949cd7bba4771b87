// Access logs: one line per response, one file per service. The agent that owns the directory rotates the files and streams them
// to readers (agent/network/access-logs.ts).
//
// A1. Lines are written in batches, a few times a second. A slow disk drops lines, never requests.
// A2. A proxy that cannot open the agent's directory sends the lines to the agent, and buffers them while it is away or busy.

import { appendFile, mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf } from '../lib/errors.ts';
import type { Log } from '../lib/log.ts';
import { accessLogOf } from '../protocol/agent/access-logs.ts';
import type { Answered } from './observer.ts';

const flushMs = 250;
/** Buffer limit per service. */
const waitingCharsMax = 1024 * 1024;

export interface AccessLogOptions {
  /** The log directory of a local agent; undefined while none is attached. */
  readonly directory: () => string | undefined;
  /** A2. Undefined while the proxy writes the files itself. The function returns whether the agent took the lines. */
  readonly sender?: () => ((service: string, lines: string) => boolean) | undefined;
  readonly log: Log;
}

export class AccessLog {
  readonly #options: AccessLogOptions;
  /** By service. */
  readonly #waiting = new Map<string, string>();
  #willFlush = false;
  #hasFailed = false;

  constructor(options: AccessLogOptions) {
    this.#options = options;
  }

  add(responded: Answered): void {
    const { service } = responded;
    if (service === undefined) return;
    const before = this.#waiting.get(service) ?? '';
    if (before.length > waitingCharsMax) return; // A1
    this.#waiting.set(service, before + lineOf(responded));
    this.#flushLater();
  }

  #flushLater(): void {
    if (this.#willFlush) return;
    this.#willFlush = true;
    const timer = setTimeout(() => void this.#flush(), flushMs);
    if (this.#options.sender?.() !== undefined) timer.unref(); // A replaced proxy has no agent to wait for.
  }

  async #flush(): Promise<void> {
    const send = this.#options.sender?.();
    if (send === undefined) await this.#writeAll();
    else for (const [service, text] of this.#waiting) if (send(service, text)) this.#waiting.delete(service);
    this.#willFlush = false;
    if (this.#waiting.size > 0) this.#flushLater();
  }

  async #writeAll(): Promise<void> {
    const directory = this.#options.directory();
    const texts = [...this.#waiting];
    this.#waiting.clear();
    if (directory === undefined) return;
    for (const [service, text] of texts) await this.#write(accessLogOf(directory, service), text);
  }

  async #write(path: string, text: string): Promise<void> {
    try {
      await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      await appendFile(path, text, { mode: 0o600 });
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) this.#options.log({ error: messageOf(error) }, 'cannot write access logs');
      this.#hasFailed = true;
    }
  }
}

/** Time, client, request, host, status, bytes, seconds, replica, and the reason if the proxy itself responded. */
function lineOf(responded: Answered): string {
  const { atMs, client, method, url, protocol, host, status, bytesOut, durationMs, replica, problem } =
    responded;
  const time = new Date(atMs).toISOString();
  const request = JSON.stringify(`${method} ${url} ${protocol}`);
  const seconds = (durationMs / 1_000).toFixed(3);
  const end = problem === undefined ? '' : ` ${JSON.stringify(problem)}`;
  return `${time} ${client} ${request} ${JSON.stringify(host)} ${status} ${bytesOut} ${seconds} ${replica ?? '-'}${end}\n`;
}
