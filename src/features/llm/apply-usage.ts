// Adds the report of a proxy to the usage. A proxy repeats a report until it sees it in the state, so repeats are ignored.

import { hash128 } from '../../lib/hash.ts';
import type { ApplyResult } from '../../model/command.ts';
import { addUsage, noUsage, usageOn } from '../../model/services/usage-counts.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { modelUsageLimits } from './limits.ts';
import type { ModelUsage } from './schema.ts';

export function recordUsage(overlay: Overlay, { report }: CommandOf<'model.usage'>): ApplyResult {
  const { reporter, sequence, entries } = report;
  const today = overlay.time.slice(0, 10);
  for (const { day, counts, ...spec } of entries) {
    const name = nameOf(spec);
    const reports = overlay.before('modelUsage', name)?.status.reports ?? [];
    if (reports.some((one) => one.reporter === reporter && one.sequence >= sequence)) continue;
    const existing = overlay.get('modelUsage', name);
    const others = reports.filter((one) => one.reporter !== reporter);
    overlay.put('modelUsage', {
      kind: 'ModelUsage',
      metadata: existing?.metadata ?? overlay.metadata({ name, labels: {} }),
      spec,
      status: {
        day: today,
        daily: addUsage(usageOn(today, existing), day < today ? noUsage : counts),
        total: addUsage(existing?.status.total ?? noUsage, counts),
        reports: [...others, { reporter, sequence }].slice(-modelUsageLimits.reportersMax),
      },
    });
  }
  deleteExcess(overlay);
  return { kind: 'done' };
}

/** A DNS label, which the name of a model need not be. */
function nameOf({ key, model }: ModelUsage['spec']): string {
  const readable = key.replaceAll(/[^a-z0-9-]/g, '').slice(0, 40);
  return `${readable}-${hash128(`${key} ${model}`).slice(0, 10)}`;
}

function deleteExcess(overlay: Overlay): void {
  const all = overlay.all('modelUsage');
  const excess = all.length - modelUsageLimits.objectsMax;
  if (excess <= 0) return;
  const oldestFirst = all
    .filter(({ metadata }) => !overlay.writes('modelUsage', metadata.name))
    .sort((a, b) => Number(a.metadata.resourceVersion) - Number(b.metadata.resourceVersion));
  for (const usage of oldestFirst.slice(0, excess)) overlay.delete(usage);
}
