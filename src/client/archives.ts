// Archives (src/protocol/api/archives.ts) between this program and the peers: of the command line, of agents, and of peers among each other.
//
// A1. An upload goes in pieces, each a request of its own: a peer takes no request that lasts long. Their size follows the speed of the
//     connection, and they are compressed where that is slow.
// A2. A transfer that breaks off goes on where it stopped, with any peer, until it has not come forward for `limits.archiveIdleMs`.
// A3. An upload ends when a majority of the voters hold the archive: from then on it can be applied.

import type { ApiEndpoint } from '../lib/endpoint.ts';
import { isOrionError, OrionError } from '../lib/errors.ts';
import { type Http, textOf } from '../lib/http.ts';
import { limits } from '../lib/limits.ts';
import type { ArchiveCopies, ArchiveName, ArchiveStatus } from '../protocol/api/archives.ts';
import { problemError } from '../protocol/api/problem.ts';
import { lastWord } from './failures.ts';
import { guarded } from './guarded.ts';
import { pause } from './pause.ts';
import { withinMs } from './time-limit.ts';

export interface ArchiveUpload extends ArchiveName {
  /** The tar file from `offset` on: the same bytes each time. */
  readonly read: (offset: number) => AsyncIterable<Uint8Array>;
  /** Bytes that a peer has, at first and after each piece. */
  readonly onProgress?: ((received: number) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ArchiveReading extends ArchiveName {
  /** Where to begin. Default 0. */
  readonly offset?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** For what a peer says at once, in milliseconds. */
const statusMs = 1_000;
/** For another short answer, in milliseconds. */
const answerMs = 3_000;
/** For the answer to a piece, which the peer writes to its disk first, in milliseconds. */
const pieceMs = 30_000;
/** Silence of a download after which its peer is asked whether it is there, in milliseconds. */
const silenceMs = 5_000;
/** Between two rounds over all peers, in milliseconds. */
const roundPauseMs = 250;
const pieceBytesMin = 64 * 1024;
const pieceBytesMax = 8 * 1024 * 1024;
/** A piece that takes longer makes the next one smaller, in milliseconds. */
const slowPieceMs = 2_000;
/** Slower connections get compressed pieces, in bytes per millisecond: any machine compresses faster. */
const slowBytesPerMs = 2 * 1024;

/** Refusals that no other peer would take back. Elsewhere there may be room, or another state of things. */
const isFinal = (error: unknown): boolean =>
  isOrionError(error, 'INVALID', 'MALFORMED', 'TOO_LARGE', 'UNAUTHENTICATED', 'FORBIDDEN', 'LOCKED');

interface Held {
  readonly endpoint: ApiEndpoint;
  readonly status: ArchiveStatus;
}

export class ArchiveClient {
  readonly #http: Http;
  readonly #endpoints: () => readonly ApiEndpoint[];

  /** `endpoints`: the peers, the best first; asked again for each round. */
  constructor(http: Http, endpoints: () => readonly ApiEndpoint[]) {
    this.#http = http;
    this.#endpoints = endpoints;
  }

  /** Of the peer that has most of it. Throws what the peers say if none of them answers that. */
  async status(digest: string): Promise<ArchiveStatus> {
    const failures = new Map<string, unknown>();
    const [most] = await this.#holders(digest, failures);
    if (most === undefined) throw lastWord(failures);
    return most.status;
  }

  /** Of one peer. */
  statusAt(endpoint: ApiEndpoint, digest: string): Promise<ArchiveStatus> {
    return this.#json(endpoint, 'GET', pathOf(digest), { withinMs: statusMs });
  }

  /** All that one peer has. */
  async listAt(endpoint: ApiEndpoint): Promise<readonly ArchiveStatus[]> {
    const { items } = await this.#json<{ readonly items: readonly ArchiveStatus[] }>(
      endpoint,
      'GET',
      '/api/archives',
    );
    return items;
  }

  /** Has a peer copy it from another one; answers what it has at once. */
  fetchAt(endpoint: ApiEndpoint, { digest, bytes }: ArchiveName): Promise<ArchiveStatus> {
    return this.#json(endpoint, 'POST', `${pathOf(digest)}/fetch?bytes=${bytes}`, { withinMs: statusMs });
  }

  /** Resolves once a majority of the voters hold it (A3): soon where they do already. Throws STORE_FULL, INVALID, or why no peer takes it. */
  async upload(upload: ArchiveUpload): Promise<void> {
    const { digest, bytes, signal, onProgress } = upload;
    const pieces = new PieceSize();
    let forwardMs = performance.now();
    let most = -1;
    const onForward = (total: number): void => {
      if (total > most) forwardMs = performance.now();
      most = Math.max(most, total);
    };
    /** Peers that did not take it are asked after the others. */
    const failures = new Map<string, unknown>();
    for (;;) {
      signal?.throwIfAborted();
      const held = await this.#holders(digest, failures);
      const next = held.find(({ endpoint }) => !failures.has(endpoint.target)) ?? held[0];
      if (next !== undefined) {
        try {
          await this.#send(next, upload, pieces, (received) => {
            onForward(received);
            onProgress?.(received);
          });
          return await this.#copy(next.endpoint, upload, (received) => onForward(bytes + received));
        } catch (error) {
          signal?.throwIfAborted();
          const isOthers = isOrionError(error, 'INVALID') && next.status.received > 0; // what was there before was wrong
          if (isFinal(error) && !isOthers) throw error;
          pieces.onFailure();
          failures.set(next.endpoint.target, error);
        }
      }
      const isFull = this.#endpoints().every(({ target }) =>
        isOrionError(failures.get(target), 'STORE_FULL'),
      );
      if (isFull || performance.now() - forwardMs > limits.archiveIdleMs) throw lastWord(failures);
      await pause(roundPauseMs);
    }
  }

  /** The tar file from `offset` on. The reader compares the digest. Throws why no peer gives it (A2). */
  async *read(reading: ArchiveReading): AsyncGenerator<Uint8Array, void, undefined> {
    const { digest, bytes, offset = 0, signal } = reading;
    let at = offset;
    let forwardMs = performance.now();
    while (at < bytes) {
      const failures = new Map<string, unknown>();
      for (const endpoint of this.#endpoints()) {
        signal?.throwIfAborted();
        try {
          for await (const piece of this.#content(endpoint, digest, at, signal)) {
            at += piece.length;
            forwardMs = performance.now();
            yield piece;
          }
          if (at >= bytes) return;
          failures.set(endpoint.target, new Error('it broke off'));
        } catch (error) {
          signal?.throwIfAborted();
          if (isFinal(error)) throw error;
          failures.set(endpoint.target, error);
        }
      }
      if (performance.now() - forwardMs > limits.archiveIdleMs) throw lastWord(failures);
      await pause(roundPauseMs);
    }
  }

  /** What peers have of it, most first; the first that has all of it alone. Those that do not answer are in `failures`. */
  async #holders(digest: string, failures: Map<string, unknown>): Promise<readonly Held[]> {
    const held: Held[] = [];
    await new Promise<void>((resolve) => {
      const asked = this.#endpoints().map(async (endpoint) => {
        try {
          const status = await this.statusAt(endpoint, digest);
          held.push({ endpoint, status });
          if (status.state === 'complete' && !failures.has(endpoint.target)) resolve();
        } catch (error) {
          failures.set(endpoint.target, error);
        }
      });
      void Promise.all(asked).then(() => resolve());
    });
    return held.toSorted((a, b) => rankOf(b.status) - rankOf(a.status));
  }

  async #send(
    { endpoint, status }: Held,
    { digest, bytes, read, signal }: ArchiveUpload,
    pieces: PieceSize,
    onReceived: (received: number) => void,
  ): Promise<void> {
    let { state, received } = status;
    onReceived(received);
    while (state !== 'complete') {
      let sent = 0;
      for await (const piece of piecesOf(read(received), pieces)) {
        signal?.throwIfAborted();
        const path = `${pathOf(digest)}/content?offset=${received}&bytes=${bytes}`;
        const isSlow = pieces.isSlow;
        const body = isSlow ? await compressed(piece) : piece;
        const startMs = performance.now();
        const answer = await this.#json<ArchiveStatus>(endpoint, 'PUT', path, {
          withinMs: pieceMs,
          headers: {
            'content-type': 'application/octet-stream',
            ...(isSlow && { 'content-encoding': 'gzip' }),
          },
          body,
        });
        pieces.onSent(body.length, performance.now() - startMs);
        sent += piece.length;
        const isExpected = answer.received === received + piece.length;
        ({ state, received } = answer);
        onReceived(received);
        if (state === 'complete' || !isExpected) break; // somebody else uploads it, too
      }
      if (state !== 'complete' && sent === 0) {
        throw new OrionError(
          'INVALID',
          `The archive ends after ${received} bytes, and should have ${bytes}.`,
        );
      }
    }
  }

  /** A3. */
  async #copy(
    endpoint: ApiEndpoint,
    { digest, bytes, signal }: ArchiveUpload,
    onReceived: (received: number) => void,
  ): Promise<void> {
    let forwardMs = performance.now();
    let most = 0;
    for (;;) {
      signal?.throwIfAborted();
      const path = `${pathOf(digest)}/copies?bytes=${bytes}`;
      const copies = await this.#json<ArchiveCopies>(endpoint, 'POST', path);
      if (copies.copies >= copies.needed) return;
      onReceived(copies.received);
      if (copies.received > most) forwardMs = performance.now();
      most = Math.max(most, copies.received);
      if (performance.now() - forwardMs > limits.archiveIdleMs) throw tooFewCopies(copies);
      await pause(roundPauseMs);
    }
  }

  async *#content(
    endpoint: ApiEndpoint,
    digest: string,
    offset: number,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Uint8Array, void, undefined> {
    const done = new AbortController();
    const abort = (): void => done.abort();
    const stop = signal === undefined ? done.signal : AbortSignal.any([done.signal, signal]);
    const timer = setTimeout(abort, answerMs);
    try {
      const path = `${pathOf(digest)}/content?offset=${offset}`;
      const { status, body } = await this.#http.stream(endpoint, { path, signal: stop });
      if (status !== 200) throw problemError(status, await textOf(body));
      clearTimeout(timer);
      const check = async (): Promise<void> => void (await this.#json(endpoint, 'GET', pathOf(digest)));
      yield* guarded(body, { afterMs: silenceMs, check, abort });
    } finally {
      clearTimeout(timer);
      abort();
    }
  }

  async #json<T>(
    endpoint: ApiEndpoint,
    method: 'GET' | 'PUT' | 'POST',
    path: string,
    options: {
      readonly withinMs?: number;
      readonly headers?: Readonly<Record<string, string>>;
      readonly body?: Uint8Array<ArrayBuffer>;
    } = {},
  ): Promise<T> {
    const { withinMs: ms = answerMs, ...more } = options;
    const { status, body } = await withinMs(ms, (signal) =>
      this.#http.text(endpoint, { method, path, signal, ...more }),
    );
    if (status < 200 || status > 299) throw problemError(status, body);
    return JSON.parse(body) as T;
  }
}

const rankOf = ({ state, received }: ArchiveStatus): number =>
  state === 'complete' ? Number.POSITIVE_INFINITY : received;

const pathOf = (digest: string): string => `/api/archives/${digest}`;

/** That an archive cannot be applied yet, and why. */
export function tooFewCopies({ digest, copies, needed, problems }: ArchiveCopies): OrionError {
  const why = problems.length === 0 ? 'the others still copy it' : problems.join('; ');
  const message = `The files ${digest.slice(0, 19)}… are on ${copies} of the ${needed} peers that must hold them: ${why}.`;
  return new OrionError('BUSY', message);
}

/** A1. */
class PieceSize {
  bytes = 1024 * 1024;
  isSlow = false;

  onSent(bytes: number, ms: number): void {
    this.isSlow = bytes / Math.max(ms, 1) < slowBytesPerMs;
    if (ms > slowPieceMs) this.bytes = Math.max(pieceBytesMin, this.bytes / 2);
    else if (ms < slowPieceMs / 4) this.bytes = Math.min(pieceBytesMax, this.bytes * 2);
  }

  onFailure(): void {
    this.bytes = Math.max(pieceBytesMin, this.bytes / 4);
  }
}

/** `source` in pieces of the size that is right when each begins; a single empty one for nothing. */
async function* piecesOf(
  source: AsyncIterable<Uint8Array>,
  size: PieceSize,
): AsyncGenerator<Uint8Array<ArrayBuffer>, void, undefined> {
  let piece = new Uint8Array(size.bytes);
  let filled = 0;
  let isEmpty = true;
  for await (let rest of source) {
    while (rest.length > 0) {
      const part = rest.subarray(0, piece.length - filled);
      piece.set(part, filled);
      filled += part.length;
      rest = rest.subarray(part.length);
      if (filled < piece.length) continue;
      yield piece;
      isEmpty = false;
      piece = new Uint8Array(size.bytes);
      filled = 0;
    }
  }
  if (filled > 0 || isEmpty) yield piece.subarray(0, filled);
}

async function compressed(piece: Uint8Array<ArrayBuffer>): Promise<Uint8Array<ArrayBuffer>> {
  const stream = new Blob([piece]).stream().pipeThrough(new CompressionStream('gzip'));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}
