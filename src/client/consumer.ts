// The loop of a worker: takes messages, keeps each hidden while its handler runs, and then deletes it. If the handler throws, the
// message returns after a delay that doubles with each attempt.

import { queueLimits } from '../features/queues/limits.ts';
import type { Delivery } from '../features/queues/schema.ts';
import { isOrionError, messageOf, OrionError } from '../lib/errors.ts';
import { retryDelaySeconds } from '../model/jobs/queue-records.ts';
import { passingCodes } from './failures.ts';
import { pause } from './pause.ts';

export type Handler = (message: Delivery) => void | Promise<void>;

export interface ConsumeOptions {
  /** Messages in progress at a time. Default 1. */
  readonly concurrency?: number;
  /** How long a message stays hidden after this process has died. Default 30. */
  readonly hideSeconds?: number;
  /** Stops taking messages; the handlers that are running finish first. */
  readonly signal?: AbortSignal;
  /** Gets the errors of the handler, and the failures of the cluster that the loop outlasts. */
  readonly onError?: (error: unknown) => void;
}

/** The requests of a queue that the loop sends (queue.ts). */
interface Source {
  next(options: {
    waitSeconds: number;
    hideSeconds: number | undefined;
    signal: AbortSignal;
  }): Promise<Delivery | undefined>;
  extend(message: Delivery, hideSeconds: number): Promise<boolean>;
  release(message: Delivery, options: { delaySeconds: number; reason: string }): Promise<boolean>;
  ack(id: string): Promise<boolean>;
}

const waitSeconds = 20;
/** After a request that no peer served. */
const outagePauseMs = 1_000;
/** With three, a message stays hidden although one renewal fails. */
const renewalsPerTimeout = 3;

/** Throws the errors that waiting does not cure, such as a revoked token. */
export async function consume(queue: Source, handler: Handler, options: ConsumeOptions): Promise<void> {
  const { concurrency = 1, hideSeconds, onError = () => {} } = options;
  if (!Number.isInteger(concurrency) || concurrency < 1) {
    throw new OrionError('USAGE', `concurrency must be an integer of 1 or more, not ${concurrency}.`);
  }
  const fatal = new AbortController();
  const work = async (): Promise<void> => {
    const signal = AbortSignal.any([fatal.signal, options.signal ?? fatal.signal]);
    while (!signal.aborted) {
      try {
        const message = await queue.next({ waitSeconds, hideSeconds, signal });
        if (message !== undefined) await handle(queue, message, { handler, onError });
      } catch (error) {
        if (error === signal.reason) return;
        if (!isOrionError(error, 'UNREACHABLE', 'CLUSTER_UNREACHABLE', 'OUTCOME_UNKNOWN', ...passingCodes))
          return fatal.abort(error);
        onError(error);
        await pause(outagePauseMs);
      }
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  fatal.signal.throwIfAborted();
}

async function handle(
  queue: Source,
  message: Delivery,
  { handler, onError }: { readonly handler: Handler; readonly onError: (error: unknown) => void },
): Promise<void> {
  const { id, hideSeconds, attempts } = message;
  const renewal = setInterval(
    () => void queue.extend(message, hideSeconds).catch(onError),
    (hideSeconds * 1_000) / renewalsPerTimeout,
  );
  try {
    await handler(message);
  } catch (error) {
    onError(error);
    const reason = messageOf(error).slice(0, queueLimits.reasonCharsMax);
    await queue.release(message, { delaySeconds: retryDelaySeconds(attempts), reason });
    return;
  } finally {
    clearInterval(renewal);
  }
  await queue.ack(id);
}
