// Merges several log streams in time order until each has sent its backlog. Later lines are passed on as they
// arrive.
// M1. A stream that has sent nothing for `logMergeWaitMs` does not hold back other lines.
// M2. A stream is notified when the reader has consumed its lines, and does not run ahead of it.

import type { Clock } from '../../lib/clock.ts';
import type { LogLine, LogSink } from '../../protocol/agent/logs.ts';
import { dispatcherLimits } from './limits.ts';

interface Waiting {
  readonly lines: readonly LogLine[];
  /** How many of them were passed on. */
  passed: number;
  readonly onTaken: () => void;
}

export class LogMerge {
  readonly #onLines: LogSink['onLines'];
  readonly #clock: Clock;
  readonly #streams = new Set<MergedStream>();

  constructor(onLines: LogSink['onLines'], clock: Clock) {
    this.#onLines = onLines;
    this.#clock = clock;
  }

  begin(): MergedStream {
    const stream = new MergedStream(this.#clock, () => this.#pass());
    this.#streams.add(stream);
    return stream;
  }

  close(): void {
    for (const stream of this.#streams) stream.end();
    this.#streams.clear();
  }

  #pass(): void {
    const lines: LogLine[] = [];
    const taken: (() => void)[] = [];
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      const [first] = next.waiting;
      const line = first?.lines[first.passed];
      if (first === undefined || line === undefined) break;
      lines.push(line);
      first.passed += 1;
      if (first.passed < first.lines.length) continue;
      next.waiting.shift();
      taken.push(first.onTaken);
    }
    if (lines.length === 0) return;
    void this.#onLines(lines).then(() => {
      for (const onTaken of taken) onTaken(); // M2
    });
  }

  /** The stream whose line is the oldest; undefined while an older one may come. */
  #next(): MergedStream | undefined {
    let next: MergedStream | undefined;
    let least = '';
    for (const stream of this.#streams) {
      const [first] = stream.waiting;
      const time = first?.lines[first.passed]?.time;
      if (time === undefined && stream.isBehind) return undefined;
      if (time === undefined && stream.hasEnded) this.#streams.delete(stream);
      if (time === undefined || (next !== undefined && time >= least)) continue;
      next = stream;
      least = time;
    }
    return next;
  }
}

export class MergedStream {
  readonly waiting: Waiting[] = [];
  /** It may still send lines older than those of the other streams. */
  isBehind = true;
  hasEnded = false;
  readonly #clock: Clock;
  readonly #onChange: () => void;
  #stopWaiting = (): void => undefined;

  constructor(clock: Clock, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
    this.#wait();
  }

  /** Resolves when the reader has consumed the lines. */
  async add(lines: readonly LogLine[]): Promise<void> {
    if (this.isBehind) this.#wait();
    if (lines.length === 0) return;
    await new Promise<void>((onTaken) => {
      this.waiting.push({ lines, passed: 0, onTaken });
      this.#onChange();
    });
  }

  /** It has sent its backlog. */
  onCurrent(): void {
    this.#stopWaiting();
    this.isBehind = false;
    this.#onChange();
  }

  /** Nothing more comes from it. */
  end(): void {
    this.hasEnded = true;
    this.onCurrent();
  }

  // M1
  #wait(): void {
    this.#stopWaiting();
    this.#stopWaiting = this.#clock.after(dispatcherLimits.logMergeWaitMs, () => this.onCurrent());
  }
}
