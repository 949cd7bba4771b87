// Finds the failed services that an apply may have fixed, although their workload is the same (M6 of manifest.ts).

import type { ObjectChange } from '../../../model/command.ts';
import type { Service, ServiceSpec } from '../../../model/objects.ts';
import { dependenciesOf } from '../../../model/services/dependencies.ts';
import { conditionOf, isRevert, progressingType } from '../../../model/services/progress.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { currentOf, repeatRevision } from './revision.ts';

/** Fields outside the workload that can keep a replica from becoming ready. */
const startFields = ['health', 'hooks', 'placement', 'dependsOn', 'waitFor'] as const;

/** A service that still serves with its complete revision is left alone, and so is a program that runs at most once. */
function isRetriable(overlay: Overlay, service: Service): boolean {
  const { spec, status } = service;
  const progressing = conditionOf(service, progressingType);
  if (progressing?.status !== 'False' || isRevert(progressing)) return false;
  return spec.restart !== 'never' && (currentOf(overlay, service)?.result === 'failed' || status.ready === 0);
}

export const mayFix = (overlay: Overlay, service: Service, next: ServiceSpec): boolean =>
  isRetriable(overlay, service) && startFields.some((field) => !same(service.spec[field], next[field]));

/** Restarts the failed services among `changes` that depend on one with a new revision. */
export function retryFailedDependents(overlay: Overlay, changes: readonly ObjectChange[]): void {
  const isRevised = ({ name }: { readonly name: string }): boolean =>
    overlay.revisionsOf(name).at(-1)?.index === overlay.index;
  for (const { kind, name } of changes) {
    const service = kind === 'Service' ? overlay.get('service', name) : undefined;
    if (
      service !== undefined &&
      isRetriable(overlay, service) &&
      dependenciesOf(service.spec).some(isRevised)
    )
      repeatRevision(overlay, service);
  }
}
