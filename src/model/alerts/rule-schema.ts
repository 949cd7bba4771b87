// The manifest section `alerts`. A rule watches one of: a metric, a job, a URL or a TCP port.

import { z } from 'zod';
import { alertLimits } from '../../features/alerts/limits.ts';
import { namedList } from '../manifest/values.ts';
import { nameSchema } from '../name-schema.ts';
import { checkAddressSchema, checkUrlSchema } from '../outside-check.ts';
import { isReserved, type MetricName, metricSubjects } from './names.ts';

export const severitySchema = z.enum(['info', 'warning', 'critical']);

const metricNames = Object.keys(metricSubjects) as MetricName[];
const seconds = z.int().max(366 * 86_400);

export const ruleSchema = z
  .strictObject({
    metric: z
      .enum(metricNames, { error: `unknown metric: choose one of ${metricNames.join(', ')}` })
      .describe('The metric to compare with `above` or `below`.'),
    above: z.number().describe('Fires while the metric is greater.'),
    below: z.number().describe('Fires while the metric is less.'),
    node: nameSchema.describe('Limits a node or GPU metric to this node. Default: each node.'),
    service: nameSchema.describe(
      'Limits a service or request metric to this service. Default: each service.',
    ),
    volume: nameSchema.describe('Limits a volume metric to this volume. Default: each volume.'),
    queue: nameSchema.describe('Limits a queue metric to this queue. Default: each queue with messages.'),
    job: nameSchema.describe('The job that must succeed every `noSuccessSeconds`.'),
    noSuccessSeconds: seconds.min(1).describe('Fires when no run of `job` has succeeded for this long.'),
    http: checkUrlSchema.describe('A URL that nodes request. Fires if it fails on most of them.'),
    verify: z.literal(false).describe('false: accepts any certificate from `http`.'),
    tcp: checkAddressSchema.describe('HOST:PORT to which nodes connect. Fires if it fails on most of them.'),
    everySeconds: z.int().min(2).max(86_400).describe('Interval of `http` and `tcp`. Default: 30.'),
    forSeconds: seconds.min(0).describe('How long the condition must hold before it fires. Default: 0.'),
    severity: severitySchema.describe('Default: warning.'),
    explain: z
      .boolean()
      .describe('The model of the setting orion-ai explains each incident. Default: false.'),
  })
  .partial();

export type Rule = z.infer<typeof ruleSchema>;

type Problem = readonly [path: string[], message: string];

function problemsOf(rule: Rule): readonly Problem[] {
  const { metric, above, below } = rule;
  const [source, second] = (['metric', 'job', 'http', 'tcp'] as const).filter((key) => key in rule);
  if (source === undefined) return [[[], 'add one of metric, job, http and tcp']];
  if (second !== undefined) return [[[second], `cannot be combined with ${source}: write two rules`]];
  const options = {
    metric: ['above', 'below', metric && metricSubjects[metric]],
    job: ['noSuccessSeconds'],
    http: ['everySeconds', 'verify'],
    tcp: ['everySeconds'],
  }[source];
  const problems = Object.keys(rule)
    .filter((key) => ![source, 'forSeconds', 'severity', 'explain', ...options].includes(key))
    .map((key): Problem => [
      [key],
      `has no effect with ${metric ?? source}, which takes ${options.join(', ')}`,
    ]);
  if (source === 'metric' && (above === undefined) === (below === undefined))
    problems.push([['metric'], 'needs exactly one of above and below']);
  if (source === 'job' && rule.noSuccessSeconds === undefined)
    problems.push([['job'], 'needs noSuccessSeconds, such as 93600 for a daily job']);
  return problems;
}

const ruleNameSchema = nameSchema
  .refine((name) => !isReserved(name), 'a built-in alert has this name: choose another')
  .describe('Name of the alert in the cluster.');

export const rulesSchema = namedList(
  z
    .strictObject({ name: ruleNameSchema, ...ruleSchema.shape })
    .superRefine(({ name: _name, ...rule }, context) => {
      for (const [path, message] of problemsOf(rule)) context.addIssue({ code: 'custom', path, message });
    }),
  alertLimits.rulesMax,
).describe('Alert rules, in addition to the built-in alerts.');
