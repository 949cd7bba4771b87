// Parses request bodies. Large ones go to a worker thread: a megabyte of hostile YAML takes most of a second, and a
// leader whose main thread is blocked for that long may lose its leadership.
//
// B1. A body gives the same value or error on either thread.
// B2. The worker parses one body at a time. At most `apiLimits.bodiesMax` wait; the next fails with BUSY.
// B3. If parsing exceeds the request's deadline minus `limits.commitReserveMs`, the worker is terminated and the
//     request fails with BUSY, since nothing was applied. Line numbers are looked up last, in the time that remains.
// B4. The worker starts, and restarts, independently of any request. On a small board, starting takes about as long as
//     a request may: if it counted against each body, each would terminate the worker that it had started.
// B5. A body whose worker is terminated because of another body is parsed by the next worker.
// B6. JSON with few tokens is parsed inline, however long its strings are, which is faster than passing it to the
//     worker. This covers most writes of large settings.

import { Tinypool } from 'tinypool';
import { unreachable } from '../../lib/assert.ts';
import { type Issue, type ErrorCode, isOrionError, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Manifest } from '../../model/command.ts';
import { linesOf, parseDocument } from '../../model/documents/document.ts';
import { parseManifests } from '../../model/manifest/manifest.ts';
import type { MemberRequest } from '../../protocol/api/api.ts';
import { parseAddRequest } from '../../protocol/api/members.ts';
import { apiLimits } from './limits.ts';
import { type BodyText, type FieldNames, fieldsOf, leftMs } from './request.ts';

/** What is asked of a body; `nothing` is asked of the thread alone, to see it started (B4). */
export type BodyTask = { readonly kind: 'nothing' } | BodyQuestion;

type BodyQuestion =
  | { readonly kind: 'manifests'; readonly body: BodyText }
  | { readonly kind: 'newMember'; readonly body: BodyText }
  | { readonly kind: 'fields'; readonly body: BodyText; readonly names: FieldNames }
  /** The lines of these paths in the body. */
  | { readonly kind: 'lines'; readonly body: BodyText; readonly paths: readonly string[] };

/** An error as it crosses from one thread to the other, which an {@link OrionError} does not. */
export type BodyOutcome =
  | { readonly kind: 'read'; readonly value: unknown }
  | {
      readonly kind: 'refused';
      readonly code: ErrorCode;
      readonly message: string;
      readonly issues: readonly Issue[];
    };

export interface Bodies {
  /** Throws MALFORMED, INVALID, TOO_LARGE or BUSY. */
  manifests(body: BodyText): Promise<readonly Manifest[]>;
  /** Throws MALFORMED, INVALID or BUSY. */
  newMember(body: BodyText): Promise<MemberRequest>;
  /** Throws MALFORMED, INVALID or BUSY. */
  fields(body: BodyText, names: FieldNames): Promise<Readonly<Record<string, unknown>>>;
  /** The line of each of `paths` (as in an issue), where the text has lines. Throws BUSY. */
  lines(body: BodyText, paths: readonly string[]): Promise<readonly (number | undefined)[]>;
  close(): Promise<void>;
}

/** Reads a body here and now. */
function readBody(task: BodyTask): unknown {
  if (task.kind === 'nothing') return undefined;
  const { text, format } = task.body;
  switch (task.kind) {
    case 'manifests':
      return parseManifests(text, format);
    case 'newMember':
      return parseAddRequest(parseDocument(text, format));
    case 'fields':
      return fieldsOf(task.body, task.names);
    case 'lines':
      return linesOf(text, format, task.paths);
    default:
      return unreachable(task);
  }
}

/**
 * `worker`: the built module of body-worker.ts. Without it all is read on this thread. `patienceMs`: how long a task may
 * take there, with its wait; default: B3.
 */
export function createBodies(worker?: URL, patienceMs: (task: BodyQuestion) => number = patienceFor): Bodies {
  const thread = worker === undefined ? undefined : new BodyThread(worker);
  const read = async (task: BodyQuestion): Promise<unknown> => {
    const isCheap = task.body.text.length <= apiLimits.inlineBodyChars || isPlainJson(task);
    return thread === undefined || isCheap ? readBody(task) : thread.read(task, patienceMs(task));
  };
  return {
    manifests: async (body) => (await read({ kind: 'manifests', body })) as readonly Manifest[],
    newMember: async (body) => (await read({ kind: 'newMember', body })) as MemberRequest,
    fields: (body, names) =>
      read({ kind: 'fields', body, names }) as Promise<Readonly<Record<string, unknown>>>,
    lines: async (body, paths) =>
      (await read({ kind: 'lines', body, paths })) as readonly (number | undefined)[],
    close: async () => thread?.close(),
  };
}

/** B6. What is no JSON is not: finding its fault takes longer. */
function isPlainJson({ kind, body: { text, format } }: BodyQuestion): boolean {
  if (kind !== 'fields' || format !== 'json') return false;
  let chars = 0; // outside of texts
  for (let at = 0; at < text.length;) {
    const open = text.indexOf('"', at);
    chars += (open === -1 ? text.length : open + 1) - at;
    if (chars > apiLimits.inlineBodyChars) return false;
    if (open === -1) break;
    let close = text.indexOf('"', open + 1);
    while (close !== -1 && isEscaped(text, close)) close = text.indexOf('"', close + 1);
    if (close === -1) return false;
    at = close + 1;
  }
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Whether an odd number of backslashes precedes the character at `at`. */
function isEscaped(text: string, at: number): boolean {
  let from = at;
  while (text[from - 1] === '\\') from -= 1;
  return (at - from) % 2 === 1;
}

/** Leaves time to commit, unless only line numbers are looked up (B3). */
function patienceFor({ kind, body }: BodyQuestion): number {
  return leftMs(body) - (kind === 'lines' ? 0 : limits.commitReserveMs);
}

class BodyThread {
  readonly #pool: Tinypool;
  /** Of the thread that runs, or ran last (B4). */
  #started: Promise<unknown> = Promise.resolve();
  /** Bodies that are read, or wait. */
  #open = 0;
  #isClosed = false;

  constructor(worker: URL) {
    this.#pool = new Tinypool({
      filename: worker.href,
      minThreads: 0,
      maxThreads: 1,
      maxQueue: apiLimits.bodiesMax + 2,
      idleTimeout: apiLimits.bodyThreadIdleMs,
      resourceLimits: { maxOldGenerationSizeMb: apiLimits.bodyThreadMiBMax },
    });
  }

  async read(task: BodyQuestion, patienceMs: number): Promise<unknown> {
    if (this.#open > apiLimits.bodiesMax || patienceMs <= 0) throw busy(); // B2, B3
    this.#open += 1;
    try {
      const signal = AbortSignal.timeout(Math.ceil(patienceMs));
      const outcome = await this.#run(task, signal);
      if (outcome.kind === 'read') return outcome.value;
      throw new OrionError(outcome.code, outcome.message, { issues: outcome.issues });
    } catch (error) {
      this.#start().catch(() => undefined); // B4
      throw asRefusal(error);
    } finally {
      this.#open -= 1;
    }
  }

  async #run(task: BodyTask, signal: AbortSignal): Promise<BodyOutcome> {
    const late = new Promise((resolve) => signal.addEventListener('abort', resolve));
    for (;;) {
      try {
        await Promise.race([this.#start(), late]);
        return (await this.#pool.run(task, { signal })) as BodyOutcome;
      } catch (error) {
        if (!isInterruption(error) || signal.aborted || this.#isClosed) throw error; // B5
      }
    }
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#pool.destroy();
  }

  #start(): Promise<unknown> {
    const isDue = this.#pool.threads.length === 0 && !this.#isClosed;
    if (isDue) this.#started = this.#pool.run({ kind: 'nothing' } satisfies BodyTask);
    return this.#started;
  }
}

const busy = (): OrionError =>
  new OrionError('BUSY', 'too many large requests; retry later or split the request');

/** Maps a failure of the worker to an error; bugs pass through unchanged. */
function asRefusal(error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  if (error.name === 'AbortError' || isInterruption(error)) return busy(); // B3
  const isTooMuch = 'code' in error && error.code === 'ERR_WORKER_OUT_OF_MEMORY';
  return isTooMuch
    ? new OrionError('TOO_LARGE', 'parsing the body needs too much memory; split the request')
    : error;
}

/** The thread was ended, and not by this body. Tinypool gives its errors no code. */
const isInterruption = (error: unknown): boolean =>
  error instanceof Error && error.message === 'Terminating worker thread';

/** The worker's reply. */
export function outcomeOf(task: BodyTask): BodyOutcome {
  try {
    return { kind: 'read', value: readBody(task) };
  } catch (error) {
    if (!isOrionError(error)) throw error;
    return { kind: 'refused', code: error.code, message: error.message, issues: error.issues };
  }
}
