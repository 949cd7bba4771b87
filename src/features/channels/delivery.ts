// Delivers the messages of incidents to channels. It has no queue: each step derives the due messages from the incidents.
//
// D1. A channel has at most one request in flight, and never waits for another channel.
// D2. A message is recorded after the channel has accepted it, and before the next one is sent.
// D3. Retries write nothing. Only the start of a failure, a new reason and the recovery are reported.
// D4. No status tells a bad message from a broken channel, so a rejection alone never drops a message. A channel that keeps rejecting
//     gets its due messages one by one, in rounds. A rejected one is dropped only when a later one about its subject is accepted.

import { backoffMs } from '../../lib/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import { isOrionError, passingCodes } from '../../lib/errors.ts';
import { channelTypeOf } from '../../model/channels.ts';
import type { Channel } from '../../model/objects.ts';
import { channelUses } from '../../model/security/secret-uses.ts';
import type { View } from '../../server/state/view.ts';
import { channelLimits, typeLimits } from './limits.ts';
import { activeMessages, dueMessages, isSameMessage, type Message, type NamedIncident } from './message.ts';
import { batchOf } from './text.ts';

export interface SendFailure {
  readonly error: string;
  /** The receiver's own reason. Only the admin who tests the channel sees it: it is neither stored nor logged. */
  readonly detail?: string | undefined;
  readonly retryAfterMs?: number | undefined;
  /** The receiver might accept other messages. */
  readonly isRejection?: boolean;
}

export interface DeliveryOptions {
  readonly cluster: string;
  readonly view: Pick<View, 'table'>;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly random: () => number;
  /** A heartbeat has no messages. */
  readonly send: (channel: Channel, messages: readonly Message[]) => Promise<SendFailure | undefined>;
  readonly onError: (error: unknown) => void;
}

/** Stores the results of deliveries. */
interface Recorder {
  sent(channel: Channel, messages: readonly Message[]): Promise<unknown> | undefined;
  /** `error` is undefined when the channel has recovered. */
  report(channel: Channel, error: string | undefined): Promise<unknown> | undefined;
}

interface Progress {
  isBusy: boolean;
  /** Changes with the channel's spec and secrets, so that a fix is tried at once. */
  version: string;
  sendAtMs: number;
  repeatAtMs: number;
  failures: number;
  readonly reportedErrors: Set<string>;
  unrecorded: readonly Message[];
  /** D4: the messages that were rejected in this round. Undefined while messages go in order and in batches. */
  rejected: readonly Message[] | undefined;
}

export class Delivery {
  readonly #options: DeliveryOptions;
  readonly #recorder: Recorder;
  /** By the uid of the channel. */
  readonly #progress = new Map<string, Progress>();

  constructor(options: DeliveryOptions, recorder: Recorder) {
    this.#options = options;
    this.#recorder = recorder;
  }

  /** Starts a step for each channel that is ready for one. */
  run(channels: readonly Channel[], incidents: readonly NamedIncident[]): void {
    for (const uid of this.#progress.keys())
      if (!channels.some(({ metadata }) => metadata.uid === uid)) this.#progress.delete(uid);
    for (const channel of channels) {
      const progress = this.#progressOf(channel);
      if (progress.isBusy || this.#options.clock.monotonicMs() < progress.sendAtMs) continue; // D1
      progress.isBusy = true;
      this.#step(channel, progress, incidents)
        .catch((error: unknown) => {
          if (!isOrionError(error, ...passingCodes)) this.#options.onError(error);
        })
        .finally(() => (progress.isBusy = false));
    }
  }

  #progressOf({ metadata: { uid, generation }, spec }: Channel): Progress {
    const secrets = this.#options.view.table('secret');
    const version = [
      generation,
      ...channelUses(spec).map(({ secret }) => secrets.get(secret)?.spec.version),
    ].join();
    const known = this.#progress.get(uid);
    if (known !== undefined && (known.isBusy || known.version === version)) return known;
    const progress: Progress = {
      isBusy: false,
      version,
      sendAtMs: 0,
      repeatAtMs: 0,
      failures: 0,
      reportedErrors: new Set(),
      unrecorded: known?.unrecorded ?? [],
      rejected: undefined,
    };
    this.#progress.set(uid, progress);
    return progress;
  }

  async #step(channel: Channel, progress: Progress, incidents: readonly NamedIncident[]): Promise<void> {
    const { cluster, clock, send } = this.#options;
    const due = dueMessages(channel, incidents);
    progress.unrecorded = due.filter((one) => isIn(progress.unrecorded, one));
    if (progress.unrecorded.length > 0) return this.#record(channel, progress); // D2

    const type = channelTypeOf(channel.spec);
    const startMs = clock.monotonicMs();
    if (due.length === 0) progress.rejected = undefined;
    const isInRounds = progress.rejected !== undefined;
    const isRepeatDue = type === 'alertmanager' && startMs >= progress.repeatAtMs;
    const repeated = isRepeatDue ? activeMessages(channel, incidents) : [];
    if (isInRounds && repeated.length === 0) return this.#stepInRound(channel, progress, due);
    const batch = isInRounds ? [] : batchOf(cluster, type, due);
    const messages = [...batch, ...repeated];
    if (messages.length === 0 && type !== 'heartbeat') return;

    const failure = await send(channel, messages);
    if (failure !== undefined) return this.#onFailure(channel, progress, failure);
    progress.sendAtMs = startMs + (heartbeatMsOf(channel) ?? typeLimits[type].pauseMs);
    if (isRepeatDue) progress.repeatAtMs = startMs + channelLimits.repeatMs;
    if (!isInRounds) await this.#onSuccess(channel, progress, batch);
  }

  /** D4. The channel counts as failing until no message is left. */
  async #stepInRound(channel: Channel, progress: Progress, due: readonly Message[]): Promise<void> {
    const { clock, send } = this.#options;
    const rejected = due.filter((one) => isIn(progress.rejected ?? [], one));
    const [message, ...later] = due.filter((one) => !rejected.includes(one));
    if (message === undefined) return void (progress.rejected = []);
    progress.sendAtMs = clock.monotonicMs() + typeLimits[channelTypeOf(channel.spec)].pauseMs;
    const failure = await send(channel, [message]);
    if (failure?.isRejection === true && later.length > 0)
      return void (progress.rejected = [...rejected, message]);
    if (failure !== undefined) return this.#onFailure(channel, progress, failure);
    const outdated = rejected.filter(
      ({ alert, subject }) => alert === message.alert && subject === message.subject,
    );
    progress.unrecorded = [...outdated, message];
    if (progress.unrecorded.length < due.length) return this.#record(channel, progress);
    return this.#onSuccess(channel, progress, due);
  }

  async #onSuccess(channel: Channel, progress: Progress, sent: readonly Message[]): Promise<void> {
    progress.failures = 0;
    progress.rejected = undefined;
    progress.unrecorded = sent;
    if (sent.length > 0) await this.#record(channel, progress);
    if (channel.status.failure !== undefined) await this.#recorder.report(channel, undefined);
  }

  async #record(channel: Channel, progress: Progress): Promise<void> {
    await this.#recorder.sent(channel, progress.unrecorded);
    progress.unrecorded = [];
  }

  async #onFailure(
    channel: Channel,
    progress: Progress,
    { error, retryAfterMs = 0, isRejection = false }: SendFailure,
  ): Promise<void> {
    const { clock, random } = this.#options;
    const delayMs = Math.max(
      Math.min(
        backoffMs(progress.failures, random(), channelLimits.retry),
        heartbeatMsOf(channel) ?? Infinity,
      ),
      Math.min(retryAfterMs, channelLimits.retryAfterMsMax),
    );
    progress.sendAtMs = clock.monotonicMs() + delayMs;
    progress.failures += 1;
    progress.rejected = isRejection && progress.failures >= channelLimits.orderedFailures ? [] : undefined;
    if (channel.status.failure === undefined) progress.reportedErrors.clear();
    if (progress.failures <= channelLimits.toleratedFailures || progress.reportedErrors.has(error)) return; // D3
    if (channel.status.failure?.message !== error) await this.#recorder.report(channel, error);
    progress.reportedErrors.add(error);
  }
}

const isIn = (messages: readonly Message[], message: Message): boolean =>
  messages.some((one) => isSameMessage(one, message));

const heartbeatMsOf = ({ spec }: Channel): number | undefined =>
  spec.heartbeat === undefined ? undefined : (spec.everySeconds ?? channelLimits.heartbeatSeconds) * 1_000;
