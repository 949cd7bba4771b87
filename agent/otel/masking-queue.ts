// Masks the lines of replicas that have secrets, before they are exported. Masking takes a process (K1 of secrets/masking.ts), so the
// lines of all replicas wait for one call. Lines that cannot be masked are dropped.

import { MiB } from '../../src/lib/limits.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { Masking } from '../secrets/masking.ts';

interface Waiting {
  readonly assigned: Assigned;
  readonly text: string;
  /** Undefined if the line cannot be masked. */
  readonly onMasked: (text: string | undefined) => void;
}

const collectMs = 2_000;
const waitingCharsMax = MiB;

export class MaskingQueue {
  readonly #masking: Pick<Masking, 'lines'>;
  #waiting: Waiting[] = [];
  #chars = 0;
  #timer: NodeJS.Timeout | undefined;
  #isMasking = false;

  constructor(masking: Pick<Masking, 'lines'>) {
    this.#masking = masking;
  }

  /** The caller leaves further lines in their files. */
  get isFull(): boolean {
    return this.#chars >= waitingCharsMax;
  }

  add(line: Waiting): void {
    this.#waiting.push(line);
    this.#chars += line.text.length + 1;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isMasking || this.#waiting.length === 0) return;
    if (this.isFull) void this.#mask();
    else this.#timer ??= setTimeout(() => void this.#mask(), collectMs).unref();
  }

  async #mask(): Promise<void> {
    const batch = this.#waiting;
    clearTimeout(this.#timer);
    [this.#waiting, this.#chars, this.#timer, this.#isMasking] = [[], 0, undefined, true];
    const texts = await this.#masking.lines(
      batch.map(({ text }) => text),
      [...new Set(batch.map(({ assigned }) => assigned))],
    );
    for (const [at, { onMasked }] of batch.entries()) onMasked(texts?.[at]);
    this.#isMasking = false;
    this.#schedule();
  }
}
