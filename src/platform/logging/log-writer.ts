// Writes log lines to a file descriptor, which may be a full disk, an unread pipe or a stopped terminal.
//
// W1. Writing never blocks and never throws.
// W2. Lines are written whole and in order. Up to `limits.logWaitingBytesMax` are buffered while the descriptor is blocked.
// W3. Further lines are dropped and counted. Once writing works again, a line in their place reports the count.
// W4. Lines are written immediately if possible, so that the last ones before a crash survive.

import { constants, fstatSync, openSync, writeSync } from 'node:fs';
import { limits } from '../../lib/limits.ts';

export interface LogWriterOptions {
  /** Writes bytes and returns how many were taken; throws where it would have to wait. */
  readonly write: (bytes: Uint8Array) => number;
  /** Formats the line that replaces `count` dropped lines. `reason` is the code of the last error. */
  readonly describeLoss: (count: number, reason: string) => string;
}

export class LogWriter {
  readonly #options: LogWriterOptions;
  /** Buffered lines, oldest first. The first may be partly written. */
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

  /** Writes as much of the buffer as possible, and retries the rest later. */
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
 * Reopens `fd` as non-blocking. `fd` may be shared with processes that rely on its mode, and every child that Node starts with it
 * makes it blocking again. A socket, such as systemd's journal, cannot be reopened, but Node has already made that non-blocking.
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
