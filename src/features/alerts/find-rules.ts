// Evaluates one rule: a threshold, a job or an outside check.

import { type MetricName, metricSubjects } from '../../model/alerts/names.ts';
import type { Rule } from '../../model/alerts/rule-schema.ts';
import { overdueText } from './find-jobs.ts';
import type { Facts, Finding, Problem } from './finding.ts';
import { alertLimits } from './limits.ts';
import { readers, type Reading } from './readings.ts';

interface RuleResult {
  readonly findings: readonly Finding[];
  /** The reason, if no subject has data. */
  readonly noData?: string;
}

export type NamedRule = Rule & {
  readonly name: string;
  /** Words the problem for users who have not written the rule. */
  readonly summaryOf?: (subject: string, value: number) => string;
};

export function evaluateRule(facts: Facts, rule: NamedRule): RuleResult {
  if (rule.metric !== undefined) return ofMetric(facts, rule, rule.metric);
  if (rule.job !== undefined) return ofJob(facts, rule, rule.job);
  const { state, summary } = facts.verdictOf(rule.name);
  if (state === 'unknown')
    return { findings: [{ kind: 'unknown', alert: rule.name, subject: '' }], noData: summary };
  return { findings: state === 'down' ? [problemOf(rule, '', summary)] : [] };
}

function problemOf(
  { name, severity = 'warning', forSeconds = 0 }: NamedRule,
  subject: string,
  summary: string,
): Problem {
  return { kind: 'problem', alert: name, subject, severity, summary, forMs: forSeconds * 1_000 };
}

function ofJob(facts: Facts, rule: NamedRule, name: string): RuleResult {
  const job = facts.view.table('job').get(name);
  if (job === undefined) return { findings: [], noData: `there is no job "${name}"` };
  const summary = overdueText(facts, job, rule);
  return { findings: summary === undefined ? [] : [problemOf(rule, name, summary)] };
}

function ofMetric(facts: Facts, rule: NamedRule, metric: MetricName): RuleResult {
  const kind = metricSubjects[metric];
  const only = rule[kind];
  const readings = readers[metric](facts, only);
  const findings = readings.flatMap((reading) => compare(rule, metric, reading) ?? []);
  // Empty queues are not listed.
  if (kind === 'queue' || readings.some(({ values }) => values.length > 0)) return { findings };
  return { findings, noData: `no ${kind}${only === undefined ? '' : ` "${only}"`} reports ${metric}` };
}

function compare(
  rule: NamedRule,
  metric: MetricName,
  { subject, values, isPartial }: Reading,
): Finding | undefined {
  const about = { alert: rule.name, subject };
  const side = rule.above === undefined ? 'below' : 'above';
  const threshold = rule[side] ?? 0;
  const value = side === 'above' ? Math.max(...values) : Math.min(...values);
  if (side === 'above' ? value > threshold : value < threshold && isPartial !== true) {
    const kind = metricSubjects[metric];
    const summary =
      rule.summaryOf?.(subject, value) ??
      `${metric} of ${kind} ${subject} is ${Number(value.toFixed(2))}, ${side} ${threshold}.`;
    return { ...problemOf(rule, subject, summary), ...(kind === 'node' && { node: subject }) };
  }
  if (values.length === 0 || isPartial === true) return { kind: 'unknown', ...about };
  // A healthy number of replicas is usually the threshold itself.
  const margin = metric === 'service.readyReplicas' ? 0 : Math.abs(threshold) * alertLimits.hoverShare;
  return Number.isNaN(value) || Math.abs(value - threshold) < margin
    ? { kind: 'hovering', ...about }
    : undefined;
}
