// Programs that write settings through the client library while the cluster under them is upgraded.
//
// W1. Each writer has keys of its own and writes one after the other, so a key holds what it was told last.
// W2. The library promises to find a peer and to send again: a write that fails all the same is a failure of the upgrade.

import { setTimeout as sleep } from 'node:timers/promises';
import type { OrionClient, Setting } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';

const keysOfWriter = 10;
/** Between two writes of one writer, in milliseconds: the load is bounded, whatever the machine can do. */
const pauseMs = 5;

export interface Written {
  readonly name: string;
  readonly data: string;
}

export class Writers {
  /** By resourceVersion. */
  readonly acknowledged = new Map<number, Written>();
  readonly failures: string[] = [];
  longestGapMs = 0;
  #lastMs = performance.now();
  /** While nobody may write: resolves when they may again. */
  #pause: { readonly over: Promise<void>; readonly end: () => void } | undefined;
  #underWay = 0;
  #stopped = false;
  readonly #done: Promise<unknown>;

  /** One writer for each client. */
  constructor(clients: readonly OrionClient[]) {
    this.#done = Promise.all(clients.map((client, i) => this.#run(client, `writer-${i}`)));
  }

  /** Runs `act` while no write is under way. That time is no gap. */
  async whilePaused<T>(act: () => Promise<T>): Promise<T> {
    let end = (): void => undefined;
    const over = new Promise<void>((resolve) => (end = resolve));
    this.#pause = { over, end };
    while (this.#underWay > 0) await sleep(1);
    this.#countGap();
    try {
      return await act();
    } finally {
      this.#pause = undefined;
      this.#lastMs = performance.now();
      end();
    }
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#done;
  }

  /** Each way in which `settings` are not what the writers were told; while none writes. */
  judge(settings: readonly Setting[]): string[] {
    const last = new Map(
      [...this.acknowledged].toSorted(([a], [b]) => a - b).map(([, { name, data }]) => [name, data]),
    );
    const found = new Map(settings.map(({ metadata, spec }) => [metadata.name, spec.data]));
    return [...last].flatMap(([name, data]) =>
      found.get(name) === data ? [] : [`${name} holds ${found.get(name)}, and ${data} was acknowledged`],
    );
  }

  async #run(client: OrionClient, writer: string): Promise<void> {
    for (let number = 0; !this.#stopped; number += 1) {
      await this.#pause?.over;
      const [name, data] = [`${writer}-${number % keysOfWriter}`, `${writer}.${number}`];
      this.#underWay += 1;
      try {
        const { metadata } = await client.putSetting(name, data);
        this.acknowledged.set(Number(metadata.resourceVersion), { name, data });
        this.#countGap();
      } catch (error) {
        this.failures.push(`${data} was not written: ${messageOf(error)}`); // W2
      } finally {
        this.#underWay -= 1;
      }
      await sleep(pauseMs);
    }
  }

  #countGap(): void {
    const now = performance.now();
    this.longestGapMs = Math.max(this.longestGapMs, now - this.#lastMs);
    this.#lastMs = now;
  }
}

/** A program that watches all settings, from before the first write on. */
export class SettingsWatcher {
  readonly #heard = new Map<number, Written>();
  readonly #failures: string[] = [];
  readonly #name: string;
  readonly #end = new AbortController();
  readonly #done: Promise<void>;
  #last: number | undefined;

  constructor(name: string, client: OrionClient) {
    this.#name = name;
    this.#done = this.#run(client);
  }

  /** Everything up to here was heard; undefined before the beginning. */
  get position(): number | undefined {
    return this.#last;
  }

  async stop(): Promise<void> {
    this.#end.abort();
    await this.#done;
  }

  /** What it heard twice, out of order or never. */
  judge(acknowledged: ReadonlyMap<number, Written>): string[] {
    const missed = [...acknowledged].filter(([version, { name, data }]) => {
      const heard = this.#heard.get(version);
      return heard?.name !== name || heard.data !== data;
    });
    const gap =
      missed.length === 0 ? [] : [`${this.#name} never received ${missed.length} acknowledged writes`];
    return [...this.#failures, ...gap];
  }

  async #run(client: OrionClient): Promise<void> {
    try {
      for await (const update of client.watch({ kinds: ['Setting'], signal: this.#end.signal })) {
        if (update.type === 'STATS') continue;
        const version = Number(update.resourceVersion);
        if (update.type === 'RESET' && this.#last !== undefined) {
          this.#failures.push(`${this.#name} had to restart at ${version}`);
        }
        if (update.type === 'CHANGE')
          this.#hear(
            version,
            update.changes.map(({ object }) => object as Setting),
          );
        this.#last = Math.max(version, this.#last ?? 0);
      }
    } catch (error) {
      if (!this.#end.signal.aborted) this.#failures.push(`${this.#name} ended: ${messageOf(error)}`);
    }
  }

  #hear(version: number, settings: readonly Setting[]): void {
    if (version <= present(this.#last, 'a watch begins with what there is')) {
      this.#failures.push(`${this.#name} received ${version} after ${this.#last}`);
    }
    for (const { metadata, spec } of settings)
      this.#heard.set(version, { name: metadata.name, data: spec.data });
  }
}
