// Runs the steps of a scenario in order, and reports each of them and their total.

import { messageOf } from '../../src/lib/errors.ts';
import { machines } from './fleet.ts';

/** By name, in order. Each builds on the ones before it. */
export type Steps = Record<string, () => Promise<void>>;

const counts = { passed: 0, failed: 0 };

export const write = (line: string): boolean => process.stdout.write(`${line}\n`);

/** Stops at the first step that fails, and then calls `explain`. Returns whether all have passed. */
export async function playSteps(title: string, steps: Steps, explain: () => Promise<void>): Promise<boolean> {
  for (const [name, step] of Object.entries(steps)) {
    const startedMs = performance.now();
    const failure = await step().then(() => undefined, messageOf);
    const seconds = Math.round((performance.now() - startedMs) / 1_000);
    if (failure !== undefined) await explain();
    write(`${title}: ${name} (${seconds} s): ${failure === undefined ? 'passed' : `failed: ${failure}`}`);
    counts[failure === undefined ? 'passed' : 'failed'] += 1;
    if (failure !== undefined) return false;
  }
  return true;
}

export async function writeJournals(): Promise<void> {
  for (const machine of machines) {
    const journal = machine.root(`journalctl -q -n 25 -o cat -u 'orion-*' | cut -c-300`);
    write(`── journal of ${machine.name}\n${await journal.catch(messageOf)}`);
  }
}

/** Prints the last line, and sets the exit status. */
export function finish(): void {
  write(`${counts.passed} passed, ${counts.failed} failed`);
  process.exitCode = counts.failed === 0 && counts.passed > 0 ? 0 : 1;
}
