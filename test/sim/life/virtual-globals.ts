// Puts the whole process on virtual time. The CLI and the client library use the global timers and clocks, and have no port for them.

import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import type { VirtualTime } from '../virtual-time.ts';
import { wallStartMs } from '../whole/process.ts';

const { setImmediate: nextTurn } = timers;
/** Work outside the virtual time, such as the import of a module. Time stands still for it, so that a run repeats exactly. */
const realWork = /^(FSReq|CloseReq|Immediate|ProcessWrap)/;

class VirtualTimer {
  readonly #schedule: () => void;
  #turn = 0;

  constructor(time: VirtualTime, run: () => void, delayMs: number, repeats: boolean) {
    this.#schedule = () => {
      const turn = (this.#turn += 1);
      time.after(Math.max(1, delayMs), () => {
        if (turn !== this.#turn) return;
        if (repeats) this.#schedule();
        run();
      });
    };
    this.#schedule();
  }

  readonly ref = (): this => this;
  readonly unref = (): this => this;
  readonly refresh = (): this => (this.#schedule(), this);
  readonly close = (): void => void (this.#turn += 1);
}

/** Returns a function that puts the original back. */
export function replace(owner: object, name: string, value: unknown): () => void {
  const original: unknown = Reflect.get(owner, name);
  Reflect.set(owner, name, value);
  return () => void Reflect.set(owner, name, original);
}

function replaceGlobals(time: VirtualTime): readonly (() => void)[] {
  const wallMs = (): number => wallStartMs + Math.floor(time.now);
  const timer =
    (repeats: boolean) =>
    (run: (...args: unknown[]) => void, ms = 0, ...args: unknown[]): VirtualTimer =>
      new VirtualTimer(time, () => run(...args), ms, repeats);
  const clear = (one: { close(): void } | undefined): void => one?.close();
  const sleep = (ms = 0, value?: unknown, { signal }: { signal?: AbortSignal } = {}): Promise<unknown> =>
    new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      signal?.addEventListener('abort', () => reject(signal.reason), { once: true });
      time.after(Math.max(1, ms), () => resolve(value));
    });
  const date = new Proxy(Date, {
    construct: (real, args) => Reflect.construct(real, args.length === 0 ? [wallMs()] : args) as Date,
  });
  return [
    replace(Date, 'now', wallMs),
    replace(globalThis, 'Date', date),
    replace(performance, 'now', () => time.now),
    replace(globalThis, 'setTimeout', timer(false)),
    replace(globalThis, 'setInterval', timer(true)),
    replace(globalThis, 'clearTimeout', clear),
    replace(globalThis, 'clearInterval', clear),
    replace(timers, 'setTimeout', sleep),
  ];
}

/** Runs the events of `time` until `work` has ended. Timers that are left then never fire. */
export async function inVirtualTime(time: VirtualTime, work: () => Promise<void>): Promise<void> {
  const restorers = replaceGlobals(time);
  syncBuiltinESMExports();
  try {
    const state = { hasEnded: false };
    const done = work().finally(() => (state.hasEnded = true));
    done.catch(() => {}); // It is awaited below.
    for (;;) {
      do await nextTurn();
      while (process.getActiveResourcesInfo().some((resource) => realWork.test(resource)));
      if (state.hasEnded) return await done;
      if (!time.step()) throw new Error('the simulation waits, and nothing is left to happen');
    }
  } finally {
    for (const restore of restorers) restore();
    syncBuiltinESMExports();
  }
}
