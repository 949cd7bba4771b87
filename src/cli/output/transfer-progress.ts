// Shows on a terminal how much of a transfer is done, once it has taken two seconds.
//
// P1. The line never overwrites other output. It makes way for a program's, and is left out if a pipe may lead to the terminal.

import { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { isTerminal } from '../is-terminal.ts';
import { LiveLines } from './live-lines.ts';

const delayMs = 2_000;
const redrawMs = 250;
const newline = 0x0a;

export class TransferProgress {
  totalBytes: number | undefined;
  #doneBytes: number | undefined;
  readonly #lines: LiveLines;
  readonly #activity: string;
  #timer: NodeJS.Timeout | undefined;
  #isWithinLine = false;

  /** `output`: standard output, if the command writes there. Call {@link stop} in any case. */
  constructor(activity: string, stderr: Writable, output?: Writable) {
    this.#activity = activity;
    this.#lines = new LiveLines(stderr);
    const isPipe = output instanceof Socket && !isTerminal(output);
    if (isTerminal(stderr) && !isPipe) this.#timer = setTimeout(() => void this.#draw(), delayMs);
  }

  /** Counts what is read from `source`, without starting its flow. */
  count<Source extends Readable>(source: Source): Source {
    return source.prependListener('data', ({ length }: Buffer) => {
      this.#doneBytes = (this.#doneBytes ?? 0) + length;
    });
  }

  /** `source` goes to the same terminal (P1). */
  makeWayFor(source: Readable): void {
    source.prependListener('data', (data: Buffer) => {
      if (this.#timer !== undefined) this.#lines.show([]);
      this.#isWithinLine = data.at(-1) !== newline;
    });
  }

  stop(): void {
    if (this.#timer !== undefined) this.#lines.show([]);
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  async #draw(): Promise<void> {
    const { progressText } = await import('../../views/explain/volume-text.ts'); // Most transfers end sooner.
    if (this.#timer === undefined) return;
    this.#timer = setTimeout(() => void this.#draw(), redrawMs);
    if (this.#doneBytes === undefined || this.#isWithinLine) return;
    const progress = { activity: this.#activity, doneBytes: this.#doneBytes, totalBytes: this.totalBytes };
    this.#lines.show([{ key: 'transfer', text: progressText(progress) }]);
  }
}
