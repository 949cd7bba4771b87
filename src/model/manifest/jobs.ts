// `spec.jobs` of a manifest: the short forms, rules and defaults of the fields that services do not have.

import { jobLimits } from '../../lib/limits.ts';
import { isRaw, type Raw } from '../documents/raw.ts';
import { plainExpression, zoneIn } from '../jobs/cron-forms.ts';
import { jobShape } from '../jobs/job-schema.ts';
import { jobDefaults, overlapOf } from '../jobs/jobs.ts';
import { scheduleProblem, timeZoneProblem } from '../jobs/schedule.ts';
import type { JobSpec } from '../objects.ts';
import type { FormTools } from './hooks.ts';
import type { RuleIssue } from './service-rules.ts';

type OwnFields = Pick<JobSpec, keyof typeof jobShape>;

/** The variables that an attempt gets in addition to those of every replica. */
export const jobVariables = [
  'ORION_JOB_NAME',
  'ORION_RUN_NAME',
  'ORION_ATTEMPT',
  'ORION_TASKS',
  'ORION_TICK',
];

export function jobForms({ text, whole }: FormTools): Readonly<Record<string, FormTools['text']>> {
  const list: FormTools['text'] = (value, path) => (Array.isArray(value) ? value : [text(value, path)]);
  return {
    schedule: list,
    after: list,
    startWithinSeconds: whole,
    retries: whole,
    timeoutSeconds: whole,
    parallel: whole,
    keep: whole,
  };
}

export function jobIssues(job: Raw): readonly RuleIssue[] {
  const { name, runtime, schedule, timeZone, env, placement, parallel = 1, retries = 0 } = job;
  const issues: RuleIssue[] = [];
  const add = (path: readonly PropertyKey[], message: string | undefined): void => {
    if (message !== undefined) issues.push({ path, message });
  };
  if (typeof name === 'string' && name.length > jobLimits.nameCharsMax) {
    add(['name'], `at most ${jobLimits.nameCharsMax} characters: the names of its runs add a number`);
  }
  if (runtime === 'static') add(['runtime'], 'a static site never ends: list it under services');
  if (isRaw(placement) && placement['rebalance'] !== undefined)
    add(['placement', 'rebalance'], 'runs are never moved: remove it');
  const expressions: readonly unknown[] = Array.isArray(schedule) ? schedule : [];
  for (const [at, expression] of expressions.slice(0, jobLimits.expressionsMax).entries()) {
    if (typeof expression === 'string')
      add(expressions.length === 1 ? ['schedule'] : ['schedule', at], scheduleProblem(expression));
  }
  if (typeof timeZone === 'string') add(['timeZone'], timeZoneProblem(timeZone));
  const zones = expressions.map(
    (one) => (typeof one === 'string' ? zoneIn(one) : undefined) ?? timeZone ?? 'UTC',
  );
  if (new Set([...zones, ...(timeZone === undefined ? [] : [timeZone])]).size > 1) {
    add(
      ['schedule'],
      'a job has one time zone: write it as timeZone, or as the same CRON_TZ in every expression',
    );
  }
  for (const field of ['timeZone', 'startWithinSeconds']) {
    if (schedule === undefined && job[field] !== undefined)
      add([field], 'it applies to a schedule: add one, or remove it');
  }
  if (
    typeof parallel === 'number' &&
    typeof retries === 'number' &&
    parallel * (retries + 1) > jobLimits.attemptsMax
  ) {
    add([], `parallel × (retries + 1) is at most ${jobLimits.attemptsMax}: lower one of them`);
  }
  for (const variable of jobVariables) {
    if (isRaw(env) && Object.hasOwn(env, variable))
      add(['env', variable], 'orion sets this variable for each attempt: choose another name');
  }
  return issues;
}

/** The job-specific fields of `job`, without those that have their default values. */
export function storedJobFields(job: OwnFields): OwnFields {
  const { schedule, overlap, after = [], triggers = [] } = job;
  const defaults: Raw = {
    ...jobDefaults,
    // Without `retries`, each message's own limit applies.
    ...(triggers.some((trigger) => 'queue' in trigger) && { retries: undefined }),
    overlap: overlapOf({ schedule }),
    // Stored jobs have the field in this case, so their manifests must give it, too.
    ...(overlapOf({ schedule, overlap }) === 'allow' && { onIsolation: 'keep' }),
  };
  const isStored = ([key, value]: [string, unknown]): boolean =>
    Object.hasOwn(jobShape, key) &&
    value !== undefined &&
    value !== defaults[key] &&
    !(Array.isArray(value) && value.length === 0);
  const timeZone = job.timeZone ?? zoneIn(schedule?.[0] ?? '');
  const fields = { ...job, schedule: schedule?.map(plainExpression), timeZone, after: [...new Set(after)] };
  return Object.fromEntries(Object.entries(fields).filter(isStored));
}
