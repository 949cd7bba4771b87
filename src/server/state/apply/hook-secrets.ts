// Keeps webhooks callable: each has one job and an existing secret. A setting of that name also counts,
// because an insecure cluster has no secrets.

import type { Issue } from '../../../lib/errors.ts';
import type { ApplyResult } from '../../../model/command.ts';
import type { JobSpec, Secret, Setting } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';
import { refused } from './validate.ts';

/** Checks the webhooks of a job against `specs`: all jobs by name, as the request would leave them. */
export function hookIssues(
  overlay: Overlay,
  specs: ReadonlyMap<string, JobSpec>,
  { triggers = [] }: JobSpec,
): readonly Issue[] {
  const issues: Issue[] = [];
  for (const [at, trigger] of triggers.entries()) {
    const { hook, secret } = trigger;
    if (hook === undefined || secret === undefined) continue;
    const [other] =
      [...specs].find(([, spec]) => spec.triggers?.some((one) => one.hook === hook && one !== trigger)) ?? [];
    if (other !== undefined) {
      issues.push({
        path: `triggers[${at}].hook`,
        message: `the job "${other}" also has a hook "${hook}": choose another name`,
      });
    }
    if ((overlay.get('secret', secret) ?? overlay.get('setting', secret)) === undefined) {
      const message =
        overlay.security.cluster?.mode === 'locked'
          ? `there is no secret "${secret}": create it with \`orion secret set ${secret} -f FILE\``
          : `an open cluster keeps the secret of a hook in a setting: create it with \`orion setting set ${secret} -f FILE\``;
      issues.push({ path: `triggers[${at}].secret`, message });
    }
  }
  return issues;
}

/** Refuses a deletion that would leave a webhook without a secret. */
export function neededByHook(
  overlay: Overlay,
  { kind, metadata: { name } }: Secret | Setting,
): ApplyResult | undefined {
  if (kind === 'Setting' && overlay.get('secret', name) !== undefined) return undefined;
  const job = overlay.jobs().find(({ spec }) => spec.triggers?.some(({ secret }) => secret === name));
  if (job === undefined) return undefined;
  return refused('CONFLICT', ['hook-needs-secret', name, job.metadata.name]);
}
