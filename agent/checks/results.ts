// Counts the consecutive results of a check, and describes them for users.

import type { Answer } from './probe.ts';

export class Results {
  /** Consecutive, up to the latest result. */
  passes = 0;
  failures = 0;
  #last: Answer | undefined;
  #isSame = true;

  add(response: Answer): void {
    this.passes = response.passed ? this.passes + 1 : 0;
    this.failures = response.passed ? 0 : this.failures + 1;
    this.#isSame = this.failures < 2 || (this.#isSame && this.#last?.words === response.words);
    this.#last = response;
  }

  /** Such as `GET /livez on port 4321 answered 503 three times`, followed by the detail of the last result. */
  describeFailures(subject: string): string {
    const { words = '', detail, diagnosis } = this.#last ?? {};
    if (diagnosis !== undefined) return diagnosis;
    const times = timesOf(this.failures);
    const sentence = this.#isSame
      ? `${subject} ${words}${times}`
      : `${subject} failed${times}: it ${words} last`;
    return detail === undefined ? sentence : `${sentence}; it wrote last:\n${detail}`;
  }
}

const numbers = ['three', 'four', 'five', 'six', 'seven', 'eight', 'nine', 'ten'];

function timesOf(count: number): string {
  if (count < 3) return count === 2 ? ' twice' : '';
  return ` ${numbers[count - 3] ?? count} times`;
}
