// The services that may have an update which is not listed.

import type { Service } from '../../model/objects.ts';

/** A sentence for each service whose last check has failed. */
export const listFailedChecks = (services: readonly Service[]): readonly string[] =>
  services.flatMap(({ metadata, spec, status: { update } }) =>
    update?.failedChecks === undefined || spec.update?.mode === 'off'
      ? []
      : `could not check ${metadata.name} for updates: ${update.problem}`,
  );
