// Log lines on their way to a file descriptor, which may be a full disk, a pipe that nobody reads, or a stopped terminal.
//
// W1. Writing never waits and never throws: a log ends no process, and stops none.
// W2. Lines are written in order and whole. Up to `limits.logWaitingBytesMax` of them wait for a descriptor that takes nothing.
// W3. Further lines are dropped and counted; a line in their place tells how many, once writing works again.
// W4. What can be written is written at once: the last words before a crash count.

import { constants, fstatSync, openSync, writeSync } from 'node:fs';
import { limits } from '../../lib/limits.ts';

export interface LogWriterOptions {
  /** Writes bytes and returns how many were taken; throws where it would have to wait. */
  readonly write: (bytes: Uint8Array) => number;
  /** The line, with its end, that stands where `count` lines are missing. `reason`: the code of the last error. */
  readonly describeLoss: (count: number, reason: string) => string;
}

export class LogWriter {
  readonly #options: LogWriterOptions;
  /** What waits, oldest first; the first one may be the rest of a line that was written in part. */
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #dropped = 0;
  #reason = '';
  #willRetry = false;

  constructor(options: LogWriterOptions) {
    this.#options = options;
  }

  write(line: string): void {
    const bytes = Buffer.from(line);
    const hasRoom = this.#waitingBytes + bytes.length <= limits.logWaitingBytesMax;
    if (this.#dropped === 0 && hasRoom) this.#add(bytes);
    else this.#dropped += 1;
    this.flush();
  }

  /** Writes what waits, as far as that is possible now; the rest is tried again later. */
  flush(): void {
    try {
      this.#drain();
      if (this.#dropped === 0) return;
      this.#add(Buffer.from(this.#options.describeLoss(this.#dropped, this.#reason)));
      this.#dropped = 0;
      this.#drain();
    } catch (error) {
      this.#reason = (error as NodeJS.ErrnoException).code ?? String(error);
      this.#retryLater();
    }
  }

  #retryLater(): void {
    if (this.#willRetry) return;
    this.#willRetry = true;
    const retry = (): void => {
      this.#willRetry = false;
      this.flush();
    };
    setTimeout(retry, limits.logRetryMs).unref();
  }

  #add(bytes: Uint8Array): void {
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
  }

  #drain(): void {
    for (let first = this.#waiting[0]; first !== undefined; first = this.#waiting[0]) {
      const taken = this.#options.write(first);
      this.#waitingBytes -= taken;
      if (taken === first.length) this.#waiting.shift();
      else this.#waiting[0] = first.subarray(taken);
    }
  }
}

/**
 * A descriptor for what `fd` leads to on which a write never waits. `fd` may be shared with other processes, which expect it to be as
 * it is, and some of which (every child that Node starts with it) make it wait again: hence one of our own where the system can give
 * one. It cannot for a socket, such as that of systemd's journal; Node has set `fd` itself not to wait there.
 */
function withoutWaiting(fd: number): number {
  if (fstatSync(fd).isFile()) return fd;
  const { O_WRONLY, O_APPEND, O_NONBLOCK, O_NOCTTY } = constants;
  try {
    return openSync(`/dev/fd/${fd}`, O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY);
  } catch {
    return fd;
  }
}

/** Writes to what `fd` leads to, for {@link LogWriterOptions}. */
export function writeTo(fd: number): (bytes: Uint8Array) => number {
  const own = withoutWaiting(fd);
  return (bytes) => writeSync(own, bytes);
}
