// Level 6 follows the conditions of `depends_on`, and reports a server that has exited with status 0.
// Earlier imports stored no conditions. Until its file is started again, such a service waits for the first result of a dependency's
// check, whatever that is: a database still gets its time, and a check that fails keeps nothing down.

import { importLabel } from '../../../model/import-label.ts';
import { dependenciesOf, isStep } from '../../../model/services/dependencies.ts';
import { withUnexpectedExit } from '../apply/ended-services.ts';
import { currentOf } from '../apply/revision.ts';
import type { Overlay } from '../overlay.ts';

export function migrateComposeLifecycle(overlay: Overlay): void {
  for (const service of overlay.services()) {
    const { metadata, spec } = service;
    if (spec.app === undefined || !(importLabel in metadata.labels) || isStep(spec)) continue;
    const names = dependenciesOf(spec)
      .map(({ name }) => name)
      .filter((name) => !isStep(overlay.get('service', name)?.spec ?? {}));
    if (names.length > 0) {
      const waitFor = Object.fromEntries(names.map((name) => [name, 'settled' as const]));
      overlay.put('service', { ...service, spec: { ...spec, waitFor } });
      const row = currentOf(overlay, service);
      if (row !== undefined) overlay.putRevision({ ...row, spec: { ...row.spec, waitFor } });
    }
    for (const replica of overlay.assignmentsOfService(metadata.name)) {
      const after = withUnexpectedExit(overlay, replica, replica.status);
      if (after !== replica) overlay.put('assignment', after);
    }
  }
}
