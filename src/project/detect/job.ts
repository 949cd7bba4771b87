// The manifest that `orion start --every` applies: one job, which is its own owner. As with a service,
// starting it again keeps every value that the user does not override.

import { OrionError } from '../../lib/errors.ts';
import { zoneIn } from '../../model/jobs/cron-forms.ts';
import { scheduleProblem, timeZoneProblem } from '../../model/jobs/schedule.ts';
import { askedInJob, togetherFor } from '../../model/manifest/manifest.ts';
import type { Job } from '../../model/objects.ts';
import { localTimeZone } from '../../model/schedule-zones.ts';
import { timeZoneOf } from '../../views/explain/job-text.ts';
import { withOrigin } from './origin.ts';
import type { Program } from './program.ts';
import { keptFields } from './service.ts';

interface JobWishes {
  readonly name: string;
  readonly schedule: readonly string[];
  /** Default: that in the schedule, of the existing job, or of this machine, as with cron. */
  readonly timeZone: string | undefined;
  readonly env: Readonly<Record<string, string>>;
}

/** Throws `USAGE`. */
export function startedJob(
  program: Program,
  wishes: JobWishes,
  existing: Job | undefined,
): { readonly manifest: object; readonly timeZone: string } {
  const {
    name,
    schedule,
    env,
    timeZone = zoneIn(schedule[0] ?? '') ?? (existing === undefined ? localTimeZone() : timeZoneOf(existing)),
  } = wishes;
  for (const expression of schedule) check(`--every "${expression}"`, scheduleProblem(expression));
  check(`--time-zone "${timeZone}"`, timeZoneProblem(timeZone));
  const kept = keptFields(existing === undefined ? {} : askedInJob(existing.spec));
  const job = {
    name,
    labels: withOrigin(existing?.metadata.labels ?? {}, program),
    ...kept,
    ...program.fields,
    schedule,
    timeZone,
    env: { ...(kept['env'] as object | undefined), ...env },
  };
  return {
    manifest: {
      apiVersion: 'orion/v1',
      kind: 'Config',
      metadata: { name },
      spec: { ...togetherFor(existing === undefined ? [] : [existing]), jobs: [job] },
    },
    timeZone,
  };
}

function check(option: string, problem: string | undefined): void {
  if (problem !== undefined) throw new OrionError('USAGE', `${option}: ${problem}`);
}
