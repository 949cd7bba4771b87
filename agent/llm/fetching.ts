// Fetches one named file from the sources that the leader names.
//
// F1. Each attempt continues at the last stored byte, whichever source sent it.
// F2. A wrong digest is blamed on a source only if that sent every byte. Otherwise the file is fetched again.
// F3. A node that fails is skipped, and the leader names another source. The origin is the last one.

import type { LookupFunction } from 'node:net';
import { present } from '../../src/lib/assert.ts';
import { isOrionError, messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { sleep } from '../../src/lib/until.ts';
import type { FileSource, WantedFile } from '../../src/protocol/agent/named-files.ts';
import type { NodeTransport } from '../network/node-transport.ts';
import { fileLimits } from './limits.ts';
import { requestFrom } from './range-request.ts';
import type { Transfer } from './transfer.ts';

type Source = Extract<FileSource, { kind: 'node' | 'origin' }>;

export interface FetchOptions {
  /** Undefined without a leader. */
  readonly askLeader: () => Promise<FileSource | undefined>;
  readonly transport: Pick<NodeTransport, 'connect'>;
  readonly lookup: LookupFunction;
  readonly retryMs: number;
  readonly log: Log;
}

/** The origin has another file, so trying again would only waste bandwidth. */
export class WrongContent extends Error {}

export class Fetch {
  readonly url: string | undefined;
  readonly #transfer: Transfer;
  readonly #options: FetchOptions;
  /** Holds the reason for each node that has failed (F3). */
  readonly #skipped = new Map<string, string>();
  #usesOrigin = false;

  constructor(transfer: Transfer, url: string | undefined, options: FetchOptions) {
    this.url = url;
    this.#transfer = transfer;
    this.#options = options;
  }

  get wanted(): WantedFile {
    const origin = this.#usesOrigin ? 'active' : this.url === undefined ? 'none' : 'known';
    return { sha256: this.#transfer.sha256, origin, skipped: [...this.#skipped.keys()] };
  }

  async run(): Promise<void> {
    const { askLeader, retryMs, log } = this.#options;
    const { sha256, signal } = this.#transfer;
    for (;;) {
      const source = await askLeader();
      if (source?.kind === 'missing') throw new Error(this.#missingText(source.offline));
      if (source === undefined || source.kind === 'wait') {
        await sleep(retryMs, { signal });
        continue;
      }
      this.#usesOrigin = source.kind === 'origin';
      try {
        return await this.#fetchFrom(source);
      } catch (error) {
        if (source.kind === 'origin' || this.#isFatal(error)) throw error;
        log({ sha256, node: source.node, error: messageOf(error) }, 'failed to copy a file');
        this.#skipped.set(source.node, messageOf(error));
      }
    }
  }

  async #fetchFrom(source: Source): Promise<void> {
    const transfer = this.#transfer;
    const isResumed = transfer.offset > 0;
    await this.#receive(source);
    const actual = await transfer.finish();
    if (actual === transfer.sha256) return;
    if (isResumed) return this.#fetchFrom(source); // F2
    if (source.kind === 'node') throw new Error(`the copy on ${source.node} is damaged: delete it there`);
    throw new WrongContent(
      `${this.#origin.host} sent a file with the SHA-256 ${actual}: check url and sha256`,
    );
  }

  /** Retries while the source fails, each time from the last stored byte (F1). */
  async #receive(source: Source): Promise<void> {
    const transfer = this.#transfer;
    const activity =
      source.kind === 'node' ? `copying from ${source.node}` : `downloading from ${this.#origin.host}`;
    for (let failures = 0; ;) {
      const { offset, signal } = transfer;
      try {
        return await this.#attempt(source, activity);
      } catch (error) {
        if (this.#isFatal(error)) throw error;
        failures = transfer.offset > offset ? 0 : failures + 1;
        if (failures === fileLimits.attemptsMax)
          throw new Error(`${activity} failed: ${messageOf(error)}`, { cause: error });
        await sleep(this.#options.retryMs * failures, { signal });
      }
    }
  }

  async #attempt(source: Source, activity: string): Promise<void> {
    const { transport, lookup } = this.#options;
    const transfer = this.#transfer;
    const { sha256, offset, signal } = transfer;
    const socket = source.kind === 'node' ? await transport.connect(source) : undefined;
    const from =
      socket === undefined ? { url: this.#origin, lookup } : { connection: socket, path: `/${sha256}` };
    const done = new AbortController();
    const end = (): void => done.abort();
    signal.addEventListener('abort', end);
    try {
      signal.throwIfAborted();
      await transfer.append(activity, await requestFrom(from, offset, done.signal));
    } finally {
      signal.removeEventListener('abort', end);
      end();
      socket?.destroy();
    }
  }

  get #origin(): URL {
    return new URL(present(this.url, 'only a file with a URL is downloaded'));
  }

  /** No other attempt or source would help. */
  #isFatal(error: unknown): boolean {
    return this.#transfer.signal.aborted || isOrionError(error, 'DISK_FULL');
  }

  #missingText(offline: readonly string[]): string {
    const hint = 'run `orion apply` with `from` to upload it';
    if (offline.length > 0)
      return `it is on ${offline.join(' and ')}, which the leader cannot reach: wait, or ${hint}`;
    return [...this.#skipped.values()].at(-1) ?? `no node has it: ${hint}`;
  }
}
