// Level 5 (release 0.5.0): only a user's stop sets `spec.stopped`. An update in progress had set it too, and gives it back.

import { activeUpdate, awaitsUpdate } from '../../../model/services/updates.ts';
import { withNodesToResumeOn } from '../apply/suspension.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';

export function migrateToLevel5(overlay: Overlay): void {
  for (const service of overlay.services()) {
    if (!awaitsUpdate(service) || activeUpdate(service)?.resumes !== true) continue;
    const spec = withField(service.spec, 'stopped', undefined);
    overlay.put('service', withNodesToResumeOn(overlay, { ...service, spec }));
  }
}
