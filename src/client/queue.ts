// The requests of one queue. All of them but `requeue` and `purge` are safe to repeat, and move on to another peer when one fails.

import type { Delivery, MessageList, PushBody, Queue } from '../features/queues/schema.ts';
import { isOrionError } from '../lib/errors.ts';
import { limits } from '../lib/limits.ts';
import type { Connection, Request } from './connection.ts';
import { consume, type ConsumeOptions, type Handler } from './consumer.ts';
import type { WriteOptions } from './options.ts';
import { jsonBody, keyOf, queryText } from './request-parts.ts';

interface NextOptions {
  /** How long to wait for a message. Default 0, at most 60. */
  readonly waitSeconds?: number | undefined;
  /** The visibility timeout. Default 30. */
  readonly hideSeconds?: number | undefined;
  /** Ends the wait: `next` then throws its reason. */
  readonly signal?: AbortSignal | undefined;
}

type Keyed = Pick<WriteOptions, 'idempotencyKey'>;
type Page = { readonly limit?: number | undefined; readonly offset?: number | undefined };
type Receipt = Pick<Delivery, 'id' | 'receipt'>;

export class QueueClient {
  readonly #connection: Connection;
  readonly #path: string;

  constructor(connection: Connection, name: string) {
    this.#connection = connection;
    this.#path = `/api/queues/${encodeURIComponent(name)}`;
  }

  /** Returns the id of the message. Throws CONFLICT when the queue is full. */
  async push(data: unknown, options: Omit<PushBody, 'data'> & Keyed = {}): Promise<string> {
    const { priority, retries, delaySeconds } = options;
    const body = jsonBody({ data, priority, retries, delaySeconds });
    return (
      await this.#json<{ id: string }>({ method: 'POST', path: '/messages', ...body, ...keyOf(options) })
    ).id;
  }

  /** Pushes up to 500 messages in one write, all or none. Returns their ids. */
  async pushBatch(messages: readonly PushBody[], options: Keyed = {}): Promise<readonly string[]> {
    const request = { method: 'POST', path: '/batch', ...jsonBody({ messages }), ...keyOf(options) } as const;
    return (await this.#json<{ ids: string[] }>(request)).ids;
  }

  /** Takes the next message; undefined if none is ready in time. */
  async next({ waitSeconds = 0, hideSeconds, signal }: NextOptions = {}): Promise<Delivery | undefined> {
    const path = `/next${queryText({ waitSeconds, hideSeconds })}`;
    const waitMs = waitSeconds * 1_000 + limits.requestMs; // The message is taken after the wait.
    const text = await this.#text({
      method: 'GET',
      path,
      waitMs,
      stop: signal,
    });
    return text === '' ? undefined : (JSON.parse(text) as Delivery);
  }

  /** Deletes a message that is done. Returns false if it was gone already. */
  async ack(id: string): Promise<boolean> {
    return this.#change({ method: 'DELETE', path: messagePath(id) });
  }

  /** Returns a message to the queue after a failure. Returns false if this delivery had ended already. */
  async release(
    { id, receipt }: Receipt,
    options: { readonly delaySeconds?: number; readonly reason?: string } = {},
  ): Promise<boolean> {
    return this.#change({
      method: 'POST',
      path: `${messagePath(id)}/release`,
      ...jsonBody({ receipt, ...options }),
    });
  }

  /** Restarts the visibility timeout. Returns false if this delivery had ended already. */
  async extend({ id, receipt }: Receipt, hideSeconds: number): Promise<boolean> {
    return this.#change({
      method: 'POST',
      path: `${messagePath(id)}/extend`,
      ...jsonBody({ receipt, hideSeconds }),
    });
  }

  /** Calls `handler` for each message until `options.signal` aborts, through failures of the cluster (consumer.ts). */
  async consume(handler: Handler, options: ConsumeOptions = {}): Promise<void> {
    return consume(this, handler, options);
  }

  async counts(): Promise<Queue> {
    return this.#json({ method: 'GET', path: '' });
  }

  /** Lists hidden, ready and delayed messages without taking them. */
  async peek(page: Page = {}): Promise<MessageList> {
    return this.#json({ method: 'GET', path: `/messages${queryText(page)}` });
  }

  async dead(page: Page = {}): Promise<MessageList> {
    return this.#json({ method: 'GET', path: `/dead${queryText(page)}` });
  }

  /** Makes one dead letter ready again, or all of them. Returns their number. */
  async requeue(id?: string): Promise<number> {
    return this.#bulk({ method: 'POST', path: '/requeue', ...jsonBody({ id }) });
  }

  /** Deletes all messages, or only the dead letters. Returns their number. */
  async purge({ dead = false }: { readonly dead?: boolean } = {}): Promise<number> {
    return this.#bulk({ method: 'DELETE', path: dead ? '/dead' : '' });
  }

  async #bulk(request: Request): Promise<number> {
    return (await this.#json<{ count: number }>(request)).count;
  }

  async #change(request: Request): Promise<boolean> {
    try {
      await this.#text({ ...request, key: 'new' });
      return true;
    } catch (error) {
      if (isOrionError(error, 'NOT_FOUND', 'CONFLICT')) return false;
      throw error;
    }
  }

  async #json<T>(request: Request): Promise<T> {
    return JSON.parse(await this.#text(request)) as T;
  }

  #text(request: Request): Promise<string> {
    return this.#connection.text({ ...request, path: this.#path + request.path });
  }
}

const messagePath = (id: string): string => `/messages/${encodeURIComponent(id)}`;
