// Turns BuildKit's status messages into the output of a build. Stages run in parallel, so each step's output is passed on in whole
// lines: a secret that the output of another step interrupts would not be masked.

import { bytesIn, numberIn, textIn } from '../../../src/platform/grpc/protobuf.ts';
import { buildLimits } from '../limits.ts';

export class Progress {
  /** The error of the first step that has failed. */
  failure: string | undefined;
  readonly #onOutput: (text: string) => void;
  readonly #announced = new Set<string>();
  /** The incomplete last line of each step. */
  readonly #pending = new Map<string, Buffer>();

  constructor(onOutput: (text: string) => void) {
    this.#onOutput = onOutput;
  }

  /** `status`: a StatusResponse of control.proto. */
  add(status: Buffer): void {
    for (const vertex of bytesIn(status, 1)) {
      const [step, name, error] = [textIn(vertex, 1), textIn(vertex, 3), textIn(vertex, 7)];
      const hasStarted = bytesIn(vertex, 5).length > 0;
      const isCached = numberIn(vertex, 4) === 1;
      if (error !== '') this.failure ??= error;
      if (!hasStarted || name.startsWith('[internal]') || this.#announced.has(step)) continue;
      this.#announced.add(step);
      this.#onOutput(`${name}${isCached ? ' (cached)' : ''}\n`);
    }
    for (const log of bytesIn(status, 3)) this.#write(textIn(log, 1), bytesIn(log, 4));
  }

  /** Passes on the lines that have no end. */
  close(): void {
    for (const rest of this.#pending.values()) this.#onOutput(`${rest.toString()}\n`);
  }

  #write(step: string, pieces: readonly Buffer[]): void {
    const all = Buffer.concat([this.#pending.get(step) ?? Buffer.alloc(0), ...pieces]);
    const linesEnd = Math.max(all.lastIndexOf('\n'), all.lastIndexOf('\r')) + 1;
    const end = all.length - linesEnd < buildLimits.lineCharsMax ? linesEnd : all.length;
    this.#pending.set(step, all.subarray(end));
    this.#onOutput(all.toString('utf8', 0, end));
  }
}
