// Facts about the settings and secrets that services use. Each setting is measured once per command.

import type { Issue } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { serviceSpecOf } from '../../../model/jobs/jobs.ts';
import type { Job, Service, ServiceSpec, Workload } from '../../../model/objects.ts';
import type { KeptValues } from '../../../model/records.ts';
import { type SecretFacts, secretIssues } from '../../../model/security/secret-references.ts';
import { keptSecret, keptSetting } from '../../../model/services/kept-values.ts';
import {
  factsOf,
  type SettingFacts,
  settingIssues,
  workloadWith,
} from '../../../model/services/references.ts';
import type { Overlay } from '../overlay.ts';
import { withBuiltImage } from './built-images.ts';

/**
 * Looks up a setting's facts as the command leaves them. The lookup returns undefined for an unknown name.
 */
function settingFacts(overlay: Overlay): (setting: string) => SettingFacts | undefined {
  const known = new Map<string, SettingFacts | undefined>();
  return (name) => {
    if (!known.has(name)) {
      const data = overlay.get('setting', name)?.spec.data;
      known.set(name, data === undefined ? undefined : factsOf(data));
    }
    return known.get(name);
  };
}

const secretFacts =
  (overlay: Overlay): SecretFacts =>
  (name) =>
    overlay.get('secret', name)?.spec;

/** Why a service could not run with the existing settings and secrets. Paths are relative to the service. */
export function useIssues(overlay: Overlay): (spec: ServiceSpec) => readonly Issue[] {
  const facts = settingFacts(overlay);
  return (spec) => [...settingIssues(spec, facts), ...secretIssues(spec, secretFacts(overlay))];
}

/** Why the `users` of a setting or secret could not run with its current data. */
export function userIssues(overlay: Overlay, users: readonly (Service | Job)[]): readonly Issue[] {
  const issuesOf = useIssues(overlay);
  const issues: Issue[] = [];
  for (const { kind, metadata, spec } of users) {
    for (const { path, message } of issuesOf(kind === 'Job' ? serviceSpecOf(spec) : spec)) {
      const where = path === '' ? '' : `, ${path}`;
      issues.push({ path: 'data', message: `${kind.toLowerCase()} "${metadata.name}"${where}: ${message}` });
    }
    if (issues.length >= limits.issuesMax) break;
  }
  return issues.slice(0, limits.issuesMax);
}

/** The workload of `spec` with the settings and secrets as of this entry, apart from those in `kept`. */
export const workloadNow = (overlay: Overlay, spec: ServiceSpec, kept?: KeptValues): Workload =>
  withBuiltImage(
    workloadWith(
      spec,
      (name) => keptSetting(kept, name) ?? overlay.get('setting', name)?.spec.data,
      (name) => keptSecret(kept, name) ?? secretFacts(overlay)(name),
    ),
  );
