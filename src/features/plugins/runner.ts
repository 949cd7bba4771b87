// The runner keeps one plugin running and exchanges messages with it.
//
// R1. A process that ends, breaks the protocol or makes no progress for `pluginLimits.stallMs` is restarted with back-off.
// R2. The plugin counts as failing until a new process has answered a message, or has run for a while with nothing to answer.
// R3. Input that waits is bounded: the events of the feed, `controlLimits.scoreQuestionsMax` questions, and one response.

import { isDeepStrictEqual } from 'node:util';
import { unreachable } from '../../lib/assert.ts';
import { backoffMs } from '../../lib/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/errors.ts';
import { eventLimits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import type { PluginConfig } from '../../platform/config/plugins.ts';
import type {
  FromPlugin,
  NodeScores,
  PluginRequest,
  PluginResponse,
  ScoreQuestion,
} from '../../protocol/plugin-messages.ts';
import { controlLimits } from '../../server/control/limits.ts';
import type { EventFeed } from './event-feed.ts';
import { pluginLimits } from './limits.ts';
import { PluginProcess } from './process.ts';
import type { Program } from './program.ts';

export interface RunnerOptions {
  readonly config: PluginConfig;
  readonly feed: EventFeed;
  /** Why it was failing under the previous leader: an election alone is no recovery (R2). */
  readonly failure: string | undefined;
  /** Throws if the program cannot be started as the cluster is now. */
  readonly program: () => Program;
  readonly serve: (request: PluginRequest) => Promise<PluginResponse>;
  readonly clock: Clock;
  readonly log: Log;
}

interface Question {
  readonly dueMs: number;
  readonly resolve: (scores: NodeScores) => void;
  readonly reject: (error: Error) => void;
}

interface Session {
  readonly process: PluginProcess;
  readonly startedMs: number;
  /** By id. A question stays until it is answered, even when it is overdue. */
  readonly questions: Map<string, Question>;
  /** When the process last answered, or had nothing to answer. */
  progressMs: number;
  isResponding: boolean;
  /** The runner ends it on purpose. */
  isRetired: boolean;
}

export class PluginRunner {
  readonly #options: RunnerOptions;
  #session: Session | undefined;
  /** Of the last start. */
  #program: Program | undefined;
  #failure: string | undefined;
  #failuresInRow = 0;
  #startAtMs = 0;
  #questionCount = 0;
  #logBudget = { lines: 0, untilMs: 0 };

  constructor(options: RunnerOptions) {
    this.#options = options;
    this.#failure = options.failure;
  }

  /** Why the plugin is failing (R2). */
  get failure(): string | undefined {
    return this.#failure;
  }

  tick(): void {
    const { feed, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    if (this.#session === undefined && nowMs >= this.#startAtMs) this.#start(nowMs);
    const session = this.#session;
    if (session === undefined) return;
    if (!feed.isWaiting && !session.isResponding && session.questions.size === 0) {
      session.progressMs = nowMs;
      if (nowMs - session.startedMs >= pluginLimits.stableMs) {
        this.#failure = undefined; // R2
        this.#failuresInRow = 0;
      }
    } else if (nowMs - session.progressMs >= pluginLimits.stallMs) {
      session.process.stop(`it did not read or answer its input for ${pluginLimits.stallMs / 1_000} s`); // R1
    }
    for (const { dueMs, reject } of session.questions.values()) if (dueMs <= nowMs) reject(tooSlow());
    this.#sendEvents(session);
  }

  /** Rejects with the reason if the plugin gives no scores in time. */
  async score(question: ScoreQuestion): Promise<NodeScores> {
    const { config, clock } = this.#options;
    const session = this.#session;
    if (config.scheduling !== true) throw new Error('its [[plugin]] lacks scheduling = true');
    if (session === undefined) throw new Error(this.#failure ?? 'it is restarting');
    const nowMs = clock.monotonicMs();
    const [oldest] = session.questions.values();
    const isBehind = oldest !== undefined && oldest.dueMs <= nowMs;
    if (isBehind || session.questions.size >= controlLimits.scoreQuestionsMax) throw tooSlow(); // R3
    const id = String((this.#questionCount += 1));
    const dueMs = nowMs + (config.scoreSeconds ?? pluginLimits.scoreSeconds) * 1_000;
    void session.process.send({ type: 'score', id, ...question });
    return new Promise((resolve, reject) => session.questions.set(id, { dueMs, resolve, reject }));
  }

  /** Settings or secrets have changed: restarts the process if it uses them. */
  onValuesChanged(): void {
    try {
      if (isDeepStrictEqual(this.#options.program(), this.#program)) return;
    } catch {
      if (this.#session === undefined) return; // else the next start reports the missing value
    }
    this.#startAtMs = 0;
    void this.retire();
  }

  /** Ends the process without counting a failure. The next tick, if there is one, starts another. */
  async retire(): Promise<void> {
    const session = this.#session;
    if (session === undefined) return;
    session.isRetired = true;
    session.process.stop('it was stopped');
    await session.process.ended;
  }

  #start(nowMs: number): void {
    try {
      this.#program = undefined;
      this.#program = this.#options.program();
      const session: Session = {
        process: new PluginProcess(this.#program, {
          onMessage: (message) => this.#onMessage(session, message),
          onLog: (text) => this.#onLog(text),
        }),
        startedMs: nowMs,
        questions: new Map(),
        progressMs: nowMs,
        isResponding: false,
        isRetired: false,
      };
      this.#session = session;
      void session.process.ended.then((reason) => this.#onEnded(session, reason));
    } catch (error) {
      this.#fail(messageOf(error));
    }
  }

  #sendEvents({ process }: Session): void {
    const { feed, config } = this.#options;
    const acknowledges = config.acknowledges ?? config.command === undefined;
    for (const message of feed.take()) {
      void process.send(message).then((isWritten) => {
        if (isWritten && !acknowledges) this.#acknowledge(message.id);
      });
    }
  }

  #acknowledge(id: string): boolean {
    const { feed, clock } = this.#options;
    if (this.#session === undefined || !feed.acknowledge(id)) return false;
    this.#session.progressMs = clock.monotonicMs();
    return true;
  }

  async #onMessage(session: Session, message: FromPlugin): Promise<void> {
    switch (message.type) {
      case 'ack':
        if (this.#acknowledge(message.id)) this.#failure = undefined; // R2
        return;
      case 'scores':
        session.questions.get(message.id)?.resolve(message.scores);
        if (!session.questions.delete(message.id)) throw new Error('it sent scores with an unknown id');
        session.progressMs = this.#options.clock.monotonicMs();
        this.#failure = undefined; // R2
        return;
      case 'request':
        return this.#onRequest(session, message);
      case 'error':
        throw new Error(message.message);
      default:
        return unreachable(message);
    }
  }

  async #onRequest(session: Session, request: PluginRequest): Promise<void> {
    const { id, method, path } = request;
    const response = await this.#options.serve(request);
    if (response.status >= 400)
      this.#onLog(`${method} ${path}: ${JSON.stringify(response.body)}`, 'request of a plugin refused');
    if (id === undefined) return;
    session.isResponding = true;
    await session.process.send({ type: 'response', id, ...response }); // R3
    session.isResponding = false;
  }

  #onLog(text: string, message = 'plugin output'): void {
    const { clock, log } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#logBudget.untilMs) {
      this.#logBudget = { lines: pluginLimits.logLinesPerMinute, untilMs: nowMs + 60_000 };
    }
    for (const line of text.split('\n', this.#logBudget.lines).filter(Boolean)) {
      log({ line: line.slice(0, pluginLimits.logLineChars) }, message);
      this.#logBudget.lines -= 1;
      if (this.#logBudget.lines === 0) log({}, 'further plugin output of this minute is dropped');
    }
  }

  #onEnded(session: Session, reason: string): void {
    this.#session = undefined;
    this.#options.feed.rewind();
    for (const { reject } of session.questions.values()) reject(new Error(reason));
    if (!session.isRetired) this.#fail(reason);
  }

  #fail(reason: string): void {
    const { clock, log } = this.#options;
    const waitMs = backoffMs(this.#failuresInRow, 1, {
      baseMs: pluginLimits.restartMs,
      maxMs: pluginLimits.restartMaxMs,
    });
    // The reason becomes replicated text that every role reads, and that terminals show.
    const masked = (this.#program?.secrets ?? []).reduce((text, one) => text.replaceAll(one, '***'), reason);
    this.#failure = masked.slice(0, eventLimits.messageChars).replaceAll(/[\p{Cc}\p{Cs}]+/gu, ' ');
    this.#failuresInRow += 1;
    this.#startAtMs = clock.monotonicMs() + waitMs;
    log({ reason: this.#failure, waitMs }, 'plugin failed');
  }
}

const tooSlow = (): Error => new Error('it did not answer in time');
