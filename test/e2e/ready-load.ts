// A program that asks the ready replicas of a service, as a proxy does: it learns them from a watch of the assignments, and sends one
// request after the other to each in turn. So a rollout must neither stop a replica that counts as ready nor count one that does not serve.

import { setTimeout as sleep } from 'node:timers/promises';
import type { OrionClient } from '../../src/client/index.ts';
import { messageOf } from '../../src/lib/errors.ts';
import type { Assignment } from '../../src/model/objects.ts';
import { isReady } from '../../src/model/services/replica.ts';
import { request } from './http.ts';

/** Bounds only a hang, in milliseconds. */
const hangMs = 180_000;

export class ReadyLoad {
  /** What the replicas answered, each text once. */
  readonly answers = new Set<string>();
  readonly failures: string[] = [];
  answered = 0;
  readonly #stop = new AbortController();
  readonly #ready = new Map<string, Assignment>();
  readonly #ended: Promise<unknown>;
  readonly #addressOf: (node: string) => string;

  /** `addressOf`: where a node is reached. Default: all of them are on this machine. */
  constructor(client: OrionClient, service: string, addressOf: (node: string) => string = () => '127.0.0.1') {
    this.#addressOf = addressOf;
    this.#ended = Promise.all([this.#watch(client, service), this.#ask()]);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#ended;
  }

  async #watch(client: OrionClient, service: string): Promise<void> {
    const updates = client.watch({ kinds: ['Assignment'], signal: this.#stop.signal });
    for await (const update of updates) {
      if (update.type === 'RESET') this.#ready.clear();
      if (update.type !== 'RESET' && update.type !== 'CHANGE') continue;
      const changes =
        update.type === 'RESET'
          ? update.items.map((object) => ({ type: 'ADDED', object }) as const)
          : update.changes;
      for (const { type, object } of changes) {
        if (object.kind !== 'Assignment' || object.spec.service !== service) continue;
        if (type !== 'DELETED' && isReady(object)) this.#ready.set(object.metadata.name, object);
        else this.#ready.delete(object.metadata.name);
      }
    }
  }

  async #ask(): Promise<void> {
    for (let turn = 0; !this.#stop.signal.aborted; turn += 1) {
      await sleep(5);
      const ready = [...this.#ready.values()];
      const chosen = ready[turn % ready.length];
      if (chosen === undefined) {
        if (this.answered > 0) this.failures.push('no replica is ready');
        continue;
      }
      const { metadata, spec, status } = chosen;
      try {
        const url = `http://${this.#addressOf(spec.node)}:${status.ports['http']}/`;
        const answer = await request<string>(url, { timeoutMs: hangMs });
        if (answer.status !== 200) throw new Error(`status ${answer.status}: ${answer.body}`);
        this.answers.add(answer.body);
        this.answered += 1;
      } catch (error) {
        this.failures.push(`${metadata.name}: ${messageOf(error)}`);
      }
    }
  }
}
