// Refuses a new service that would write to the data of one that its owner no longer lists. That is a
// rename, and without `prune` both would run. With it, the new one waits for the end of the old one (assignment.ts).

import type { Issue } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import type { ApplyResult } from '../../../model/command.ts';
import { commonData } from '../../../model/services/recreate.ts';
import type { Overlay } from '../overlay.ts';
import { prunedBy, rootOf } from './outcome.ts';
import { type CommandOf, refused } from './validate.ts';

export function refusedRenames(
  overlay: Overlay,
  { manifests, prune }: CommandOf<'manifest.apply'>,
): ApplyResult | undefined {
  if (prune) return undefined;
  const created = manifests.flatMap(({ services }, number) =>
    services
      .map(({ name, spec }, at) => ({
        name,
        spec,
        path: `${rootOf(manifests, number)}spec.services[${at}].mounts`,
      }))
      .filter(
        ({ name, spec }) =>
          commonData(spec, spec) !== undefined && overlay.get('service', name) === undefined,
      ),
  );
  if (created.length === 0) return undefined;
  const issues: Issue[] = [];
  for (const old of prunedBy(overlay, manifests).filter((one) => one.kind === 'Service')) {
    for (const { name, spec, path } of created) {
      const data = commonData(spec, old.spec);
      if (data === undefined || issues.length >= limits.issuesMax) continue;
      const message = `"${old.metadata.name}" writes to ${data}, too: apply with --prune to replace it by "${name}", or list both`;
      issues.push({ path, message });
    }
  }
  if (issues.length === 0) return undefined;
  return refused('CONFLICT', ['rename-needs-prune'], issues);
}
