// A small RPC layer between the agent and its copier, over the IPC channel of the child process. Each side
// creates a `Link` with its handlers, passes it the arriving messages, and uses `call` for those of the other
// side (calls.ts). A call can report progress and be aborted.
//
// K1. Each call settles once: with its result, or because the link has closed. An aborted call waits for its
//     handler, so that the caller knows that the work has ended.
// K2. When the link closes, the signal of every running handler is aborted.

import { type ErrorCode, isOrionError, messageOf, OrionError } from '../../../src/lib/errors.ts';
import type { Work } from './jobs.ts';

/** Inputs and results are JSON. */
export type Calls<Table> = { readonly [Name in keyof Table]: (input: never, work: Work) => unknown };
export type InputOf<Call> = Call extends (input: infer Input, work: Work) => unknown ? Input : never;
export type OutputOf<Call> = Call extends (input: never, work: Work) => infer Output
  ? Awaited<Output>
  : never;

export type LinkMessage =
  | { readonly kind: 'call'; readonly id: number; readonly name: string; readonly input: unknown }
  | { readonly kind: 'abort'; readonly id: number }
  | { readonly kind: 'progress'; readonly id: number; readonly progress: InputOf<Work['onProgress']> }
  | { readonly kind: 'done'; readonly id: number; readonly output: unknown }
  | { readonly kind: 'failed'; readonly id: number; readonly error: string; readonly code?: ErrorCode };

/** Progress is sent at most this often, unless the activity changes. */
const progressMs = 250;

interface Pending {
  readonly resolve: (output: unknown) => void;
  readonly reject: (error: Error) => void;
  readonly onProgress: Work['onProgress'] | undefined;
}

/** Rejects the calls to a copier that its agent has restarted. The next copier may complete them. */
export class CopierRestarted extends Error {}

export class Link<Own extends Calls<Own>, Other extends Calls<Other>> {
  readonly #send: (message: LinkMessage) => void;
  readonly #handlers: Own;
  readonly #pending = new Map<number, Pending>();
  readonly #running = new Map<number, AbortController>();
  #lastId = 0;
  #closedBy: Error | undefined;

  constructor(send: (message: LinkMessage) => void, handlers: Own) {
    this.#send = (message) => this.#closedBy === undefined && send(message);
    this.#handlers = handlers;
  }

  async call<Name extends keyof Other & string>(
    name: Name,
    input: InputOf<Other[Name]>,
    { signal, onProgress }: Partial<Work> = {},
  ): Promise<OutputOf<Other[Name]>> {
    signal?.throwIfAborted();
    if (this.#closedBy !== undefined) throw this.#closedBy;
    const id = (this.#lastId += 1);
    const abort = (): void => this.#send({ kind: 'abort', id });
    signal?.addEventListener('abort', abort);
    try {
      const output = await new Promise((resolve, reject) => {
        this.#pending.set(id, { resolve, reject, onProgress });
        this.#send({ kind: 'call', id, name, input });
      });
      return output as OutputOf<Other[Name]>;
    } finally {
      this.#pending.delete(id);
      signal?.removeEventListener('abort', abort);
    }
  }

  onMessage(message: LinkMessage): void {
    if (this.#closedBy !== undefined) return;
    switch (message.kind) {
      case 'call':
        return void this.#handle(message);
      case 'abort':
        return this.#running.get(message.id)?.abort();
      case 'progress':
        return this.#pending.get(message.id)?.onProgress?.(message.progress);
      case 'done':
        return this.#pending.get(message.id)?.resolve(message.output);
      case 'failed':
        return this.#pending.get(message.id)?.reject(decodeError(message));
    }
  }

  close(reason: Error): void {
    this.#closedBy = reason;
    for (const { reject } of this.#pending.values()) reject(reason); // K1
    for (const controller of this.#running.values()) controller.abort(reason); // K2
  }

  async #handle({ id, name, input }: Extract<LinkMessage, { kind: 'call' }>): Promise<void> {
    const controller = new AbortController();
    this.#running.set(id, controller);
    let last = { activity: '', atMs: 0 };
    const onProgress: Work['onProgress'] = (progress) => {
      const atMs = performance.now();
      if (progress.activity === last.activity && atMs - last.atMs < progressMs) return;
      last = { activity: progress.activity, atMs };
      this.#send({ kind: 'progress', id, progress });
    };
    try {
      const handler = this.#handlers[name as keyof Own];
      const output = await handler(input as never, { signal: controller.signal, onProgress });
      this.#send({ kind: 'done', id, output });
    } catch (error) {
      this.#send({
        kind: 'failed',
        id,
        error: messageOf(error),
        ...(isOrionError(error) && { code: error.code }),
      });
    } finally {
      this.#running.delete(id);
    }
  }
}

const decodeError = ({ error, code }: Extract<LinkMessage, { kind: 'failed' }>): Error =>
  code === undefined ? new Error(error) : new OrionError(code, error);
