// Transfers archives (src/protocol/api/archives.ts) to and from peers. Used by the CLI, by agents and between peers.
//
// A1. An upload is sent in chunks, one request each, because peers refuse long requests. The chunk size adapts to the speed of
//     the connection, and chunks are compressed on a slow one.
// A2. An interrupted transfer resumes on any peer, until it has made no progress for `limits.archiveIdleMs`.
// A3. An upload completes when a majority of the voters hold the archive. Only then can it be applied.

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
  /** Reports the bytes that a peer has received, at the start and after each chunk. */
  readonly onProgress?: ((received: number) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ArchiveReading extends ArchiveName {
  /** Where to begin. Default 0. */
  readonly offset?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Timeout of a status request. */
const statusMs = 1_000;
/** Timeout of other short requests. */
const answerMs = 3_000;
/** Timeout for a chunk, which the peer writes to disk before it responds. */
const pieceMs = 30_000;
/** A download that stalls for this long probes its peer. */
const silenceMs = 5_000;
/** Pause between two rounds over all peers. */
const roundPauseMs = 250;
const pieceBytesMin = 64 * 1024;
const pieceBytesMax = 8 * 1024 * 1024;
/** A chunk that takes longer shrinks the next one. */
const slowPieceMs = 2_000;
/** Slower connections get compressed chunks: any machine compresses faster than this. */
const slowBytesPerMs = 2 * 1024;

/** Errors that another peer would repeat. For the rest, another peer may have free space or newer state. */
const isFinal = (error: unknown): boolean =>
  isOrionError(error, 'INVALID', 'MALFORMED', 'TOO_LARGE', 'UNAUTHENTICATED', 'FORBIDDEN', 'LOCKED');

interface Held {
  readonly endpoint: ApiEndpoint;
  readonly status: ArchiveStatus;
}

export class ArchiveClient {
  readonly #http: Http;
  readonly #endpoints: () => readonly ApiEndpoint[];

  /** `endpoints` returns the peers, best first. It is called for each round. */
  constructor(http: Http, endpoints: () => readonly ApiEndpoint[]) {
    this.#http = http;
    this.#endpoints = endpoints;
  }

  /** The status on the peer that has the most bytes. Throws the peers' errors if none returns a status. */
  async status(digest: string): Promise<ArchiveStatus> {
    const failures = new Map<string, unknown>();
    const [most] = await this.#holders(digest, failures);
    if (most === undefined) throw lastWord(failures);
    return most.status;
  }

  statusAt(endpoint: ApiEndpoint, digest: string): Promise<ArchiveStatus> {
    return this.#json(endpoint, 'GET', pathOf(digest), { withinMs: statusMs });
  }

  /** All archives on one peer. */
  async listAt(endpoint: ApiEndpoint): Promise<readonly ArchiveStatus[]> {
    const { items } = await this.#json<{ readonly items: readonly ArchiveStatus[] }>(
      endpoint,
      'GET',
      '/api/archives',
    );
    return items;
  }

  /** Makes a peer copy the archive from another. Returns its status without waiting. */
  fetchAt(endpoint: ApiEndpoint, { digest, bytes }: ArchiveName): Promise<ArchiveStatus> {
    return this.#json(endpoint, 'POST', `${pathOf(digest)}/fetch?bytes=${bytes}`, { withinMs: statusMs });
  }

  /** Resolves once a majority of the voters hold the archive (A3). Throws STORE_FULL, INVALID, or the peers' errors. */
  async upload(upload: ArchiveUpload): Promise<void> {
    const { digest, bytes, signal, onProgress } = upload;
    const pieces = new PieceSize();
    let forwardMs = performance.now();
    let most = -1;
    const onForward = (total: number): void => {
      if (total > most) forwardMs = performance.now();
      most = Math.max(most, total);
    };
    /** Peers that failed are tried last. */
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
          const isOthers = isOrionError(error, 'INVALID') && next.status.received > 0; // the bytes of an earlier upload were wrong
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

  /** Streams the tar file from `offset`. The caller verifies the digest. Throws if no peer serves it (A2). */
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
          failures.set(endpoint.target, new Error('the download was interrupted'));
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

  /** The peers' statuses, most bytes first, or only the first complete one. Records unresponsive peers in `failures`. */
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
        const response = await this.#json<ArchiveStatus>(endpoint, 'PUT', path, {
          withinMs: pieceMs,
          headers: {
            'content-type': 'application/octet-stream',
            ...(isSlow && { 'content-encoding': 'gzip' }),
          },
          body,
        });
        pieces.onSent(body.length, performance.now() - startMs);
        sent += piece.length;
        const isExpected = response.received === received + piece.length;
        ({ state, received } = response);
        onReceived(received);
        if (state === 'complete' || !isExpected) break; // another client is uploading it, too
      }
      if (state !== 'complete' && sent === 0) {
        throw new OrionError('INVALID', `The archive has only ${received} of ${bytes} bytes.`);
      }
    }
  }

  /** Waits until a majority of the voters hold the archive (A3). */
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

/** The error for an archive that has too few copies to be applied. */
export function tooFewCopies({ digest, copies, needed, problems }: ArchiveCopies): OrionError {
  const why = problems.length === 0 ? 'the others are still copying' : problems.join('; ');
  const message = `The files ${digest.slice(0, 19)}… are on ${copies} of the ${needed} peers that must hold them: ${why}.`;
  return new OrionError('BUSY', message);
}

/** Adapts the size of chunks to the speed of the connection (A1). */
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

/** Splits `source` into chunks of the current size. An empty source yields one empty chunk. */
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
