// The requests of one followed git repository.

import type { Deployment, PlanBody, Repository, RepositoryBody } from '../features/git/schema.ts';
import { isOrionError, OrionError } from '../lib/errors.ts';
import type { RepositoryPlan } from '../protocol/api/deploy.ts';
import type { Connection, Request } from './connection.ts';
import { passingCodes } from './failures.ts';
import type { PutOptions, WriteOptions } from './options.ts';
import { pause } from './pause.ts';
import { conditions, jsonBody, keyOf, objectPath } from './request-parts.ts';

interface SyncOptions {
  /** Gets the deployment of the followed branch after each read, while it is in progress. */
  readonly onProgress?: ((deployment: Deployment) => void) | undefined;
  /** Is called, and awaited, after each read while the poll has not ended. A hold on the app delays the poll. */
  readonly onWait?: (() => Promise<void>) | undefined;
  /** Ends the wait, which then throws its reason. The deployment continues. */
  readonly signal?: AbortSignal | undefined;
}

const readMs = 200;
const outageMsMax = 120_000;

export class RepositoryClient {
  readonly #connection: Connection;
  readonly #path: string;

  constructor(connection: Connection, name: string) {
    this.#connection = connection;
    this.#path = objectPath('repositories', name);
  }

  /** Creates the repository, or replaces all its options. */
  async follow(body: RepositoryBody, options: PutOptions = {}): Promise<Repository> {
    return this.#connection.json({
      method: 'PUT',
      path: this.#path,
      ...jsonBody(body, options),
      ...keyOf(options),
    });
  }

  /** What the newest commit would deploy as a new app. It changes no object. */
  async plan(body: PlanBody): Promise<RepositoryPlan> {
    return this.#connection.json({ ...this.#post('plan', {}), ...jsonBody(body) });
  }

  async pause(options: WriteOptions = {}): Promise<Repository> {
    return this.#connection.json(this.#post('pause', options));
  }

  async resume(options: WriteOptions = {}): Promise<Repository> {
    return this.#connection.json(this.#post('resume', options));
  }

  /** Lets the next poll try the failed commits again. */
  async retry(options: WriteOptions = {}): Promise<Repository> {
    return this.#connection.json(this.#post('retry', options));
  }

  /** Lets the next poll deploy a commit with the losses that `id` names. Throws CONFLICT if it has others by now. */
  async accept(id: string, options: WriteOptions = {}): Promise<Repository> {
    return this.#connection.json(this.#post(`retry?accept=${encodeURIComponent(id)}`, options));
  }

  /** Starts a poll. Throws CONFLICT if the repository is paused. */
  async poll(): Promise<void> {
    await this.#connection.text(this.#post('sync', {}));
  }

  /**
   * Starts a poll, and waits until the followed branch is deployed or has failed, also across a change of leader. The result is in
   * `status.deployments[0]`, unless there is a `status.poll.error`.
   */
  async sync({ onProgress, onWait, signal }: SyncOptions = {}): Promise<Repository> {
    await this.poll();
    for (; ; await pause(readMs)) {
      const repository = await this.#read(signal);
      const { poll, deployments } = repository.status;
      if (repository.spec.paused) throw new OrionError('CONFLICT', 'The repository was paused meanwhile.');
      if (deployments[0]?.state === 'deploying') onProgress?.(deployments[0]);
      else if (poll !== undefined) return repository;
      else await onWait?.();
    }
  }

  async #read(signal: AbortSignal | undefined): Promise<Repository> {
    for (const untilMs = performance.now() + outageMsMax; ; await pause(readMs)) {
      try {
        signal?.throwIfAborted();
        return await this.#connection.json({ method: 'GET', path: this.#path, stop: signal });
      } catch (error) {
        if (!isOrionError(error, 'UNREACHABLE', ...passingCodes) || performance.now() > untilMs) throw error;
      }
    }
  }

  #post(verb: string, options: WriteOptions): Request {
    return { method: 'POST', path: `${this.#path}/${verb}`, headers: conditions(options), ...keyOf(options) };
  }
}
