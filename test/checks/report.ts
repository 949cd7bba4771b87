// The summary of a run. It repeats the causes of failures, because CI systems often keep only the end of a log.

import type { StageOutcome } from './run-stage.ts';
import type { Outcome } from './run-suite.ts';
import { skipReason } from './skips.ts';

const excerptLinesMax = 30;
const excerptLineCharsMax = 700;

export function duration(seconds: number): string {
  const whole = Math.round(seconds);
  return whole < 60 ? `${whole} s` : `${Math.floor(whole / 60)} min ${whole % 60} s`;
}

const indented = (line: string): string => `   ${line.slice(0, excerptLineCharsMax)}`;

/** With the failures that the suite's own output does not show. */
export function headline(name: string, { passed, failed, skipped, seconds, problems }: Outcome): string {
  const counts = `${passed} passed, ${failed} failed, ${skipped.length} skipped`;
  return [`── ${name}: ${counts} in ${duration(seconds)}`, ...problems.map(indented)].join('\n');
}

function causes({ output }: Outcome): readonly string[] {
  const failures = output.match(/^(?: FAIL |.*(?:Unhandled|Uncaught)).*\n.*/gm)?.join('\n');
  const excerpt =
    failures?.split('\n').slice(0, excerptLinesMax) ?? output.trimEnd().split('\n').slice(-excerptLinesMax);
  return excerpt.map(indented);
}

export function suiteLines({ stage, outcomes, flaky }: StageOutcome): readonly string[] {
  return stage.suites.flatMap(({ name }) => {
    const outcome = outcomes.get(name);
    if (outcome === undefined) return [`── ${name}: interrupted before it started`];
    const skips = outcome.skipped.flatMap((test) => {
      const reason = skipReason(test);
      return reason === undefined ? [] : [`   allowed skip: ${test} (${reason})`];
    });
    const first = flaky.get(name);
    return [
      headline(name, outcome),
      ...skips,
      ...(outcome.failed > 0 ? causes(outcome) : []),
      ...(first === undefined ? [] : [`flaky: ${name}`, ...first.problems.map(indented), ...causes(first)]),
    ];
  });
}

export function timeLine({ stage: { name, budgetMinutes }, seconds }: StageOutcome): string {
  const isLate = budgetMinutes !== undefined && seconds > budgetMinutes * 60;
  return `   ${name.padEnd(16)}${duration(seconds)}${isLate ? `, over its budget of ${budgetMinutes} min` : ''}`;
}

/** A suite that never started counts as one failure. */
export function totals(stages: readonly StageOutcome[]): { passed: number; failed: number } {
  const all = stages.flatMap(({ stage, outcomes }) => stage.suites.map(({ name }) => outcomes.get(name)));
  return {
    passed: all.reduce((sum, outcome) => sum + (outcome?.passed ?? 0), 0),
    failed: all.reduce((sum, outcome) => sum + (outcome?.failed ?? 1), 0),
  };
}
