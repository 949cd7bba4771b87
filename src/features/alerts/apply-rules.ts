// Creates, updates, prunes and deletes the rules of manifests.

import type { Issue } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { hasRule, notEvaluated } from '../../model/alerts/incident.ts';
import { isReserved } from '../../model/alerts/names.ts';
import type { Rule } from '../../model/alerts/rule-schema.ts';
import type { ApplyResult, ObjectChange } from '../../model/command.ts';
import { rootOf } from '../../server/state/apply/outcome.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from '../../server/state/apply/validate.ts';
import type { SectionApplier } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { ended, storeAlert } from './apply-status.ts';
import { alertLimits } from './limits.ts';
import type { Alert } from './schema.ts';

export const applyRules: SectionApplier = (overlay, { manifests, prune }) => {
  const changes = new Map<string, ObjectChange>();
  const issues: Issue[] = [];
  for (const [number, { owner, sections }] of manifests.entries()) {
    for (const [at, { name, ...rule }] of (sections?.alerts ?? []).entries()) {
      const path = `${rootOf(manifests, number)}spec.alerts[${at}].name`;
      const existing = overlay.get('alert', name);
      if (changes.has(name)) issues.push({ path, message: `"${name}" is listed twice in this request` });
      else if (existing !== undefined && hasRule(existing) && existing.metadata.owner !== owner)
        issues.push({
          path,
          message: `"${name}" belongs to "${existing.metadata.owner}", not to "${owner}"`,
        });
      else changes.set(name, { kind: 'Alert', name, action: putRule(overlay, { name, owner }, rule) });
    }
  }
  if (issues.length > 0) return refused('CONFLICT', ['alert-name-taken'], issues.slice(0, limits.issuesMax));
  for (const alert of prune ? overlay.all('alert').filter(hasRule) : []) {
    const { name, owner } = alert.metadata;
    if (changes.has(name) || !manifests.some((one) => one.owner === owner)) continue;
    removeRule(overlay, alert);
    changes.set(name, { kind: 'Alert', name, action: 'deleted' });
  }
  // Deleted rules count until their resolutions are delivered.
  if (overlay.all('alert').filter(({ metadata }) => !isReserved(metadata.name)).length > alertLimits.rulesMax)
    return refused('CONFLICT', ['limit-reached', 'AlertRule', alertLimits.rulesMax]);
  return { kind: 'applied', changes: [...changes.values()] };
};

function putRule(
  overlay: Overlay,
  { name, owner }: { readonly name: string; readonly owner: string },
  spec: Rule,
): ObjectChange['action'] {
  const existing = overlay.get('alert', name);
  if (same(existing?.spec, spec)) return 'unchanged';
  const metadata = { ...(existing?.metadata ?? overlay.metadata({ name, labels: {} })), owner };
  // A firing incident outlives a new threshold, but not a new source.
  const incidents = (existing?.status.incidents ?? []).flatMap((one) =>
    one.state === 'firing' && sourceOf(existing?.spec) === sourceOf(spec) ? [one] : ended(overlay, one),
  );
  storeAlert(overlay, { metadata, spec }, { incidents, noData: notEvaluated });
  return existing !== undefined && hasRule(existing) ? 'updated' : 'created';
}

const sourceOf = ({ metric, job, http, tcp }: Rule = {}): string | undefined => metric ?? job ?? http ?? tcp;

function removeRule(overlay: Overlay, { metadata, status }: Alert): void {
  const incidents = status.incidents.flatMap((one) => ended(overlay, one));
  storeAlert(overlay, { metadata, spec: {} }, { incidents });
}

export function deleteRule(overlay: Overlay, command: CommandOf<'alert.delete'>): ApplyResult {
  const { name } = command;
  if (isReserved(name)) return refused('CONFLICT', ['alert-built-in', name]);
  const alert = overlay.get('alert', name);
  if (alert === undefined) return notFound('Alert', name);
  const unmet = unmetPrecondition(command, alert);
  if (unmet !== undefined) return unmet;
  removeRule(overlay, alert);
  return { kind: 'deleted' };
}
