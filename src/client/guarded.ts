// Detects a dead peer behind a silent stream. A paused peer keeps its connections open.

import { SilenceTimer } from './silence.ts';

export interface Guard {
  /** Silence after which `check` runs. */
  readonly afterMs: number;
  /** Rejects if the stream is dead. */
  readonly check: () => Promise<void>;
  /** Aborts the stream's request, so that reading fails. */
  readonly abort: () => void;
}

/** Yields `body`, and throws the error of a failed `check`. */
export async function* guarded(
  body: AsyncIterable<Uint8Array>,
  { afterMs, check, abort }: Guard,
): AsyncGenerator<Uint8Array, void, undefined> {
  let failure: unknown;
  let isOver = false;
  const listen = (): void => {
    if (!isOver) silence.start();
  };
  // The timer is stopped while a check is in flight.
  const silence = new SilenceTimer(afterMs, () => {
    check().then(listen, (error: unknown) => {
      failure = error;
      abort();
    });
  });
  listen();
  try {
    for await (const piece of body) {
      silence.heard();
      yield piece;
    }
  } catch (error) {
    throw failure ?? error;
  } finally {
    isOver = true;
    silence.stop();
  }
}
