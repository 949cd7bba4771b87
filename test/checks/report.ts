// The summary of a run. It repeats the causes of failures, because CI systems often keep only the end of a log.

import type { Attempts } from './run-queue.ts';
import type { Outcome } from './run-suite.ts';
import { skipReason } from './skips.ts';
import type { Suite } from './suite.ts';

const excerptLinesMax = 30;
const excerptLineCharsMax = 700;

export function duration(seconds: number): string {
  const whole = Math.round(seconds);
  return whole < 60 ? `${whole} s` : `${Math.floor(whole / 60)} min ${whole % 60} s`;
}

const indented = (line: string): string => `   ${line.slice(0, excerptLineCharsMax)}`;

export function overBudget(seconds: number, budgetMinutes = Infinity): string {
  return seconds > budgetMinutes * 60 ? `, over its budget of ${budgetMinutes} min` : '';
}

/** With the failures that the suite's own output does not show. */
export function headline({ name, budgetMinutes }: Suite, outcome: Outcome): string {
  const { passed, failed, skipped, seconds, cpuSeconds, problems } = outcome;
  const counts = `${passed} passed, ${failed} failed, ${skipped.length} skipped`;
  const times = `${duration(seconds)} (${duration(cpuSeconds)} of CPU)${overBudget(seconds, budgetMinutes)}`;
  return [`── ${name}: ${counts} in ${times}`, ...problems.map(indented)].join('\n');
}

function causes({ output }: Outcome): readonly string[] {
  const failures = output.match(/^(?: FAIL |.*(?:Unhandled|Uncaught)).*\n.*/gm)?.join('\n');
  const excerpt =
    failures?.split('\n').slice(0, excerptLinesMax) ?? output.trimEnd().split('\n').slice(-excerptLinesMax);
  return excerpt.map(indented);
}

function suiteLines(suite: Suite, outcomes: readonly Outcome[], repeat: string): readonly string[] {
  const [first, last] = [outcomes[0], outcomes.at(-1)];
  if (first === undefined || last === undefined) return [`── ${suite.name}: interrupted before it started`];
  const skips = last.skipped.flatMap((test) => {
    const reason = skipReason(test, suite.name);
    return reason === undefined ? [] : [`   allowed skip: ${test} (${reason})`];
  });
  const lines = [headline(suite, last), ...skips];
  if (first.failed === 0) return lines;
  const failure =
    last.failed > 0
      ? causes(last)
      : [`flaky: ${suite.name}`, ...first.problems.map(indented), ...causes(first)];
  return [...lines, ...failure, `   its /tmp is in ${first.scratch}`, `   to repeat it: ${repeat}`];
}

/** `repeat` gives the command that runs a suite again with the same inputs. */
export function summaryLines(attempts: Attempts, repeat: (suite: Suite) => string): readonly string[] {
  return [...attempts].flatMap(([suite, outcomes]) => suiteLines(suite, outcomes, repeat(suite)));
}

/** A suite that never started counts as one failure. */
export function totals(attempts: Attempts): { passed: number; failed: number; cpuSeconds: number } {
  const all = [...attempts.values()];
  return {
    passed: all.reduce((sum, outcomes) => sum + (outcomes.at(-1)?.passed ?? 0), 0),
    failed: all.reduce((sum, outcomes) => sum + (outcomes.at(-1)?.failed ?? 1), 0),
    cpuSeconds: all.flat().reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0),
  };
}
