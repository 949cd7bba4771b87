// Explains the firing incidents of rules with `explain: true`, one at a time. It only adds `explanation` to an incident that is
// already stored, so no alert waits for it. Channels then deliver it like any other message.
//
// A leader tries each incident once, since every request may wake a model or cost money.

import type { Clock } from '../../lib/clock.ts';
import { isOrionError, messageOf } from '../../lib/errors.ts';
import type { Event } from '../../model/objects.ts';
import type { Controller } from '../../server/control/leader-loop.ts';
import type { View } from '../../server/state/view.ts';
import { printable } from '../../views/text.ts';
import type { Alert, AlertCommand } from '../alerts/schema.ts';
import type { Assistant } from './assistant.ts';
import { assistantLimits } from './limits.ts';
import { cut } from './sections.ts';

interface ExplainerOptions {
  readonly view: Pick<View, 'table'>;
  readonly assistant: () => Promise<Pick<Assistant, 'prompt' | 'chat'>>;
  readonly propose: (term: number, command: AlertCommand) => Promise<unknown>;
  readonly onEvent: (event: Event['spec']) => void;
  readonly clock: Clock;
}

const question = 'What is the likely cause of this alert, and what should I do? Use at most three sentences.';

export class Explainer implements Controller {
  readonly #options: ExplainerOptions;
  /** Ids of incidents. */
  readonly #tried = new Set<string>();
  #current: { readonly id: string; readonly stop: AbortController } | undefined;
  #term = 0;
  #pausedUntilMs = 0;

  constructor(options: ExplainerOptions) {
    this.#options = options;
  }

  start(term: number): void {
    this.#term = term;
    this.#tried.clear();
  }

  stop(): void {
    this.#current?.stop.abort('obsolete');
  }

  tick(): void {
    const { view, clock } = this.#options;
    const due = new Map<string, Alert>();
    for (const alert of view.table('alert').values()) {
      if (alert.spec.explain !== true) continue;
      for (const { id, state, silenced, explanation } of alert.status.incidents)
        if (state === 'firing' && !silenced && explanation === undefined) due.set(id, alert);
    }
    for (const id of this.#tried) if (!due.has(id)) this.#tried.delete(id);
    if (this.#current !== undefined) {
      if (!due.has(this.#current.id)) this.stop();
      return;
    }
    const next = [...due].find(([id]) => !this.#tried.has(id));
    if (next !== undefined && clock.monotonicMs() >= this.#pausedUntilMs) void this.#explain(...next);
  }

  async #explain(id: string, { metadata: { name, uid } }: Alert): Promise<void> {
    const { propose, onEvent, clock } = this.#options;
    const term = this.#term;
    const stop = new AbortController();
    const cancel = clock.after(assistantLimits.explanationMs, () => stop.abort());
    this.#current = { id, stop };
    this.#tried.add(id);
    try {
      const explanation = await this.#ask(name, id, stop.signal);
      await propose(term, { kind: 'alert.explain', fence: { term }, alert: name, id, explanation });
    } catch (error) {
      if (isOrionError(error, 'BUSY')) {
        // Not a try: the agents may still be connecting to a new leader.
        this.#tried.delete(id);
        this.#pausedUntilMs = clock.monotonicMs() + assistantLimits.busyPauseMs;
      } else if (stop.signal.reason !== 'obsolete') {
        const regarding = { kind: 'Alert', name, uid };
        onEvent({
          regarding,
          type: 'Warning',
          reason: 'NotExplained',
          message: messageOf(error),
          source: 'peer',
        });
      }
    } finally {
      cancel();
      stop.abort();
      this.#current = undefined;
    }
  }

  async #ask(alert: string, incident: string, signal: AbortSignal): Promise<string> {
    const assistant = await this.#options.assistant();
    // Every role can read the explanation.
    const messages = await assistant.prompt(
      { question, alert, incident },
      { role: 'readonly', isHub: false },
    );
    let reply = '';
    for await (const text of assistant.chat({ messages }, signal)) {
      reply += text;
      if (withoutReasoning(reply).length > assistantLimits.explanationCharsMax) break;
    }
    const text = printable(withoutReasoning(reply)).replaceAll(/ +/g, ' ').trim();
    if (text === '') throw new Error('The reply of the model is empty.');
    return cut(text, assistantLimits.explanationCharsMax);
  }
}

/** Some servers leave a model's reasoning in the reply. */
const withoutReasoning = (reply: string): string =>
  reply.trimStart().startsWith('<think>') ? (reply.split('</think>')[1] ?? '') : reply;
