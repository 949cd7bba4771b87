// Watch fan-out of orion and etcd, measured in turn: 1, 100 and 1,000 watchers of the same objects on the leader, each with a
// connection of its own. A writer sends its next write when all watchers have its last one, so no backlog builds up.
// An event is one write at one watcher. Its delay counts from the sending of the write, and CPU time includes the write.

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { present } from '../src/lib/assert.ts';
import { Comparison, type Figures, percentiles } from './comparison.ts';
import { ask, cpuMicros, exchange, type Store, withStores } from './stores.ts';
import { keyCount, valueOf } from './target.ts';

const watcherCounts = [1, 100, 1_000];
const writerCounts = [1, 32];
const firstWarmupMs = 2_000;
const warmupMs = 300;
const runMs = 1_200;
/** Watchers that connect at once. */
const connectingMax = 100;

/** A value begins with this and the number of its write, so that watchers need not parse JSON. */
const mark = 'WRITE+';
const digits = 10;
const padding = valueOf(0).slice(mark.length + digits);

export async function benchWatch(): Promise<void> {
  await withStores(async (stores) => {
    const comparison = new Comparison();
    for (const store of stores) await withWatchers(store, 10, (fanOut) => fanOut.run(16, firstWarmupMs));
    for (const watchers of watcherCounts) {
      for (const writers of writerCounts) {
        for (const store of stores) {
          const figures = await withWatchers(store, watchers, async (fanOut) => {
            await fanOut.run(writers, warmupMs);
            return fanOut.run(writers, runMs);
          });
          comparison.add(`watchers ${watchers}, writers ${writers}`, store.name, figures);
        }
      }
    }
    comparison.print('watch', 'EVENTS');
  });
}

async function withWatchers<T>(store: Store, count: number, use: (fanOut: FanOut) => Promise<T>): Promise<T> {
  const fanOut = new FanOut(store, (await store.members()).leader);
  try {
    for (let open = 0; open < count; open += connectingMax) {
      await Promise.all(Array.from({ length: Math.min(connectingMax, count - open) }, () => fanOut.watch()));
    }
    return await use(fanOut);
  } finally {
    fanOut.close();
  }
}

interface Write {
  readonly sentMs: number;
  /** Watchers that do not have it yet. */
  missing: number;
  readonly onDelivered: () => void;
}

/** Rises over all runs, so that every write changes its object. */
let lastWrite = 0;

class FanOut {
  readonly #store: Store;
  readonly #port: number;
  readonly #watchers: IncomingMessage[] = [];
  readonly #writes = new Map<number, Write>();
  #delaysMs: number[] = [];
  #onBroken = (): void => {};

  constructor(store: Store, port: number) {
    this.#store = store;
    this.#port = port;
  }

  async watch(): Promise<void> {
    const answer = await ask(this.#port, this.#store.watch);
    this.#watchers.push(answer);
    let rest = '';
    answer.on('data', (chunk: Buffer) => (rest = this.#count(rest + chunk.toString('latin1'))));
    answer.on('close', () => this.#onBroken());
    await once(answer, 'data');
  }

  close(): void {
    for (const watcher of this.#watchers) watcher.destroy();
  }

  async run(writers: number, ms: number): Promise<Figures> {
    this.#delaysMs = [];
    const cpuBefore = cpuMicros(this.#store);
    const beganMs = performance.now();
    const write = async (): Promise<void> => {
      while (performance.now() < beganMs + ms) await this.#write();
    };
    await new Promise((resolve, reject) => {
      this.#onBroken = () => reject(new Error(`${this.#store.name} ended a watch`));
      Promise.all(Array.from({ length: writers }, write)).then(resolve, reject);
    });
    const events = this.#delaysMs.length;
    return {
      perSecond: (events * 1_000) / (performance.now() - beganMs),
      cpuMicros: (cpuMicros(this.#store) - cpuBefore) / events,
      ...percentiles(this.#delaysMs),
    };
  }

  /** Resolves when the write is answered and every watcher has it. */
  async #write(): Promise<void> {
    const number = (lastWrite += 1);
    const value = `${mark}${String(number).padStart(digits, '0')}${padding}`;
    const delivered = new Promise<void>((onDelivered) => {
      this.#writes.set(number, { sentMs: performance.now(), missing: this.#watchers.length, onDelivered });
    });
    await exchange(this.#port, this.#store.put(`bench-${number % keyCount}`, value));
    await delivered;
    this.#writes.delete(number);
  }

  /** Counts the events in `text`. Returns its end, in which a mark may have begun. */
  #count(text: string): string {
    const nowMs = performance.now();
    const length = mark.length + digits;
    for (
      let at = text.indexOf(mark);
      at >= 0 && at + length <= text.length;
      at = text.indexOf(mark, at + length)
    ) {
      const number = Number(text.slice(at + mark.length, at + length));
      const write = present(this.#writes.get(number), 'a watcher gets a write once');
      this.#delaysMs.push(nowMs - write.sentMs);
      write.missing -= 1;
      if (write.missing === 0) write.onDelivered();
    }
    return text.slice(1 - length);
  }
}
