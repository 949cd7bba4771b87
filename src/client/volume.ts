// The requests of one volume. The cluster runs tasks and operations on its own, and the client polls the volume for their result.
//
// V1. A wait outlasts a change of leader, because tasks, operations and results are in the log. Only the restore of a path is not.
// V2. The end of a wait, by its signal or by an outage, does not cancel the work.

import { backoffMs } from '../lib/backoff.ts';
import { isOrionError, OrionError } from '../lib/errors.ts';
import type { Volume } from '../model/objects.ts';
import type {
  PathRestore,
  PathRestored,
  Upload,
  VolumeFiles,
  VolumeText,
} from '../model/volumes/files-schema.ts';
import type {
  HistoryEntry,
  ImportBody,
  RestoreBody,
  RestoreStarted,
  VolumeHistory,
} from '../model/volumes/history-schema.ts';
import type { Generation, VolumeResult } from '../model/volumes/status-schema.ts';
import type { Connection, Request } from './connection.ts';
import { passingCodes } from './failures.ts';
import type { WriteOptions } from './options.ts';
import { pause } from './pause.ts';
import { jsonBody, keyOf, objectPath, queryText } from './request-parts.ts';

export interface WaitOptions extends Pick<WriteOptions, 'idempotencyKey'> {
  /** Gets the volume after each poll, while the work is in progress. */
  readonly onProgress?: ((volume: Volume) => void) | undefined;
  /** Called when the cluster stops responding. The wait continues for two minutes. */
  readonly onOutage?: ((error: OrionError) => void) | undefined;
  /** Ends the wait, which then throws its reason (V2). */
  readonly signal?: AbortSignal | undefined;
}

interface RestoreOptions extends RestoreBody, WaitOptions {
  /** Gets the entry of the history that the cluster has chosen. */
  readonly onStart?: ((entry: HistoryEntry) => void) | undefined;
}

interface FailoverOptions extends Pick<WriteOptions, 'idempotencyKey'> {
  /** Default: of the nodes that can run its services, the one with the newest copy. */
  readonly to?: string | undefined;
  /** The generation of the copy in `status.copies` that the caller has accepted. */
  readonly generation?: Pick<Generation, 'epoch' | 'number'> | undefined;
  /** Also if its services cannot run on that node. */
  readonly force?: boolean | undefined;
  /** Lost volumes with `copies: 0` start empty, although they are no caches. */
  readonly empty?: boolean | undefined;
}

interface FileOptions {
  /** The names that `files` lists, joined by slashes. */
  readonly path: string;
  /** The id or time of an entry of the history. Default: the live data. */
  readonly at?: string | undefined;
}

interface DownloadOptions extends FileOptions {
  /** `tar` for a directory. The whole volume has an empty `path`. */
  readonly format?: 'tar' | undefined;
}

export type UploadOptions = Pick<FileOptions, 'path'> & Upload;

interface RestorePathOptions
  extends FileOptions, Omit<RestoreOptions, 'as' | 'at' | 'withVersion' | 'keepVersion' | 'onProgress'> {
  readonly at: string;
  readonly onProgress?: ((restore: PathRestore) => void) | undefined;
}

type ListOptions = Readonly<Partial<Record<keyof FileOptions | 'after', string | undefined>>>;

type AcceptOptions = Pick<WriteOptions, 'idempotencyKey'> & { readonly epoch?: number | undefined };

export type Work = Pick<VolumeResult, 'id' | 'kind'>;

const pollMs = 250;
/** The first polls come sooner, since much work takes only a moment. */
const polls = { baseMs: 25, maxMs: pollMs };
const outageMsMax = 120_000;

/** Methods that wait return the volume. They throw CONFLICT if the work fails, with its result as the cause, and OUTCOME_UNKNOWN if they cannot get its result. */
export class VolumeClient {
  readonly #connection: Connection;
  readonly #name: string;

  constructor(connection: Connection, name: string) {
    this.#connection = connection;
    this.#name = name;
  }

  /** Waits until every holder has the current data of the volume's group. */
  async copy(options: WaitOptions = {}): Promise<Volume> {
    return this.#perform('copy', {}, options);
  }

  /** Reads its files and those of each copy. Throws CONFLICT, with the names of the files, if any are damaged. */
  async verify(options: WaitOptions = {}): Promise<Volume> {
    return this.#perform('verify', {}, options);
  }

  async backup(options: WaitOptions = {}): Promise<Volume> {
    return this.#perform('backup', {}, options);
  }

  /** Restores the newest backup, and checks it with the volume's service. */
  async test(options: WaitOptions = {}): Promise<Volume> {
    return this.#perform('test', {}, options);
  }

  /** Moves its group to another node without loss. Its services may still be starting when this resolves. */
  async move(to: string, options: WaitOptions = {}): Promise<Volume> {
    return this.#perform('move', { to }, options);
  }

  /** Moves the copy of its group from the holder `from`, which keeps it until `to` has a whole one. No service stops. */
  async moveCopy(from: string, to: string, options: WaitOptions = {}): Promise<Volume> {
    const { id } = await this.#connection.json<{ id: string }>(
      this.#post('move', { to, copyFrom: from }, options),
    );
    const volume = await this.wait({ id, kind: 'copy' }, options);
    if (volume.status.holders?.includes(to) === true) return volume;
    throw new OrionError(
      'CONFLICT',
      `The copy of "${this.#name}" stays on ${from}, because ${to} lacks space or cannot run its services.`,
    );
  }

  /** Fills it from a directory or a Docker volume, and creates it if needed. */
  async import({ node, source, ...options }: ImportBody & WaitOptions): Promise<Volume> {
    return this.#perform('import', { node, source }, options);
  }

  /** Returns the volume that got the data, which is a new one with `as`. */
  async restore({
    at,
    as,
    withVersion,
    keepVersion,
    onStart,
    ...options
  }: RestoreOptions = {}): Promise<Volume> {
    const request = this.#post('restore', { at, as, withVersion, keepVersion }, options);
    const { id, volume, entry } = await this.#connection.json<RestoreStarted>(request);
    onStart?.(entry);
    return new VolumeClient(this.#connection, volume).wait({ id, kind: 'restore' }, options);
  }

  /** Continues its group from a copy while its node is down. Writes since that copy are lost. */
  async failover({ to, generation, force, empty, ...options }: FailoverOptions = {}): Promise<Volume> {
    const accepted = generation && { epoch: generation.epoch, number: generation.number };
    return this.#connection.json(this.#post('failover', { to, generation: accepted, force, empty }, options));
  }

  /** Releases it while it is held back. The files on its node then replace its copies. `epoch`: the one that the caller has seen. */
  async accept({ epoch, ...options }: AcceptOptions = {}): Promise<Volume> {
    return this.#connection.json(this.#post('accept', { epoch }, options));
  }

  /** Its copies, backups and kept data, newest first. */
  async history(): Promise<VolumeHistory> {
    return this.#connection.json({ method: 'GET', path: `${this.#path}/history` });
  }

  /** Deletes the kept data that has this id in the history. */
  async forget(id: string): Promise<void> {
    const path = `${this.#path}/history/${encodeURIComponent(id)}`;
    await this.#connection.text({ method: 'DELETE', path });
  }

  /** One page of a directory. `after` is the `next` of the page before. */
  async files({ path, at, after }: ListOptions = {}): Promise<VolumeFiles> {
    const query = queryText({ path, at, after });
    return this.#connection.json({ method: 'GET', path: `${this.#path}/files${query}` });
  }

  /** The path and query that download a file. The request needs credentials, which a link cannot send: see {@link fileUrl}. */
  filePath({ path, at, format }: DownloadOptions): string {
    return `${this.#path}/file${queryText({ path, at, format })}`;
  }

  /** A URL from which a browser can download a file. It is valid for a minute, so ask for it on a click. */
  async fileUrl(file: DownloadOptions): Promise<string> {
    const body = jsonBody({ path: this.filePath(file) });
    const { path } = await this.#connection.json<{ path: string }>({
      method: 'POST',
      path: '/api/session/downloads',
      ...body,
    });
    return `${this.#connection.peers[0]}${path}`;
  }

  /** The content of a file. Throws unless all of it has arrived. */
  async *download(file: DownloadOptions & Pick<WaitOptions, 'signal'>): AsyncGenerator<Uint8Array> {
    const { signal: stop = new AbortController().signal } = file;
    const { body } = await this.#connection.stream({
      path: this.filePath(file),
      stop,
      guard: 'leader',
    });
    try {
      yield* body;
    } catch (cause) {
      stop.throwIfAborted();
      const message = `The download of "${file.path}" is incomplete: the file has changed or is damaged, or a connection was lost. Try again, or choose another entry of the history.`;
      throw new OrionError('CONFLICT', message, { cause });
    }
  }

  /** A text file of the live data, with the checksum that an upload of its next version needs. */
  async text(path: string): Promise<VolumeText> {
    return this.#connection.json({ method: 'GET', path: `${this.#path}/text${queryText({ path })}` });
  }

  /** The path and query of the WebSocket that writes a file. */
  uploadPath({ path, bytes, replaces }: UploadOptions): string {
    return `${this.#path}/upload${queryText({ path, bytes, replaces })}`;
  }

  /** Restores one file or directory while its services run. What it replaces becomes an entry of the history with `only`. */
  async restorePath({ at, path, ...options }: RestorePathOptions): Promise<PathRestored> {
    const request = {
      ...this.#post('path-restores', { at, path }, options),
      stop: options.signal,
    };
    const { id, entry } = await this.#connection.json<PathRestore>(request);
    options.onStart?.(entry);
    const work = `The restore of "${path}"`;
    for (;;) {
      const state = await pollThroughOutages<PathRestore>(
        this.#connection,
        `${request.path}/${encodeURIComponent(id)}`,
        work,
        options,
      ).catch((error: unknown) => {
        throw isOrionError(error, 'NOT_FOUND') ? new OrionError('OUTCOME_UNKNOWN', error.message) : error;
      });
      if (state.error !== undefined) throw new OrionError('CONFLICT', `${work} failed: ${state.error}`);
      if (state.result !== undefined) return state.result;
      options.onProgress?.(state);
      await pause(pollMs);
    }
  }

  async #perform(kind: Work['kind'], body: object, options: WaitOptions): Promise<Volume> {
    const { id } = await this.#connection.json<{ id: string }>(this.#post(kind, body, options));
    return this.wait({ id, kind }, options);
  }

  /** Waits for a task or operation that has begun. */
  async wait({ id, kind }: Work, options: WaitOptions): Promise<Volume> {
    const work = `The ${kind === 'verify' ? 'verification' : kind} of the volume "${this.#name}"`;
    for (let count = 0; ; count++) {
      const volume = await pollThroughOutages<Volume>(this.#connection, this.#path, work, options);
      const { results = [], tasks = [], operation } = volume.status;
      const result = results.find((one) => one.id === id);
      if (result?.error !== undefined)
        throw new OrionError('CONFLICT', `${work} failed: ${result.error}`, { cause: result });
      if (result !== undefined) return volume;
      if (operation?.id !== id && tasks.every((one) => one.id !== id))
        throw new OrionError(
          'OUTCOME_UNKNOWN',
          `${work} has ended, but a later one has replaced its result.`,
        );
      options.onProgress?.(volume);
      await pause(backoffMs(count, 1, polls));
    }
  }

  get #path(): string {
    return objectPath('volumes', this.#name);
  }

  #post(verb: string, body: object, options: WriteOptions): Request {
    return { method: 'POST', path: `${this.#path}/${verb}`, ...jsonBody(body), ...keyOf(options) };
  }
}

/** Reads `path`, and retries through a change of leader (V1). `work` is the subject of the error. */
export async function pollThroughOutages<Result>(
  connection: Connection,
  path: string,
  work: string,
  { onOutage, signal }: Pick<WaitOptions, 'onOutage' | 'signal'>,
): Promise<Result> {
  const untilMs = performance.now() + outageMsMax;
  for (let isFirst = true; ; isFirst = false) {
    signal?.throwIfAborted();
    try {
      return await connection.json({ method: 'GET', path, stop: signal });
    } catch (error) {
      if (!isOrionError(error, 'UNREACHABLE', 'CLUSTER_UNREACHABLE', ...passingCodes)) throw error;
      if (performance.now() > untilMs)
        throw new OrionError('OUTCOME_UNKNOWN', `${work} may still be in progress. ${error.message}`);
      if (isFirst) onOutage?.(error);
    }
    await pause(pollMs);
  }
}
