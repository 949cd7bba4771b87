// Reads and writes `status.update` of services, for the appliers of updates.

import type { AppMembers } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import type { UpdateRun, UpdateStatus } from '../../model/services/update-schema.ts';
import { activeUpdate } from '../../model/services/updates.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';

type Changes<Part> = { readonly [Key in keyof Part]?: Part[Key] | undefined };

const withoutUndefined = <Part extends object>(part: Changes<Part>): Part =>
  Object.fromEntries(Object.entries(part).filter(([, value]) => value !== undefined)) as Part;

/** Merges `changes` into `status.update` of the service. An undefined value removes its field. */
export function patchUpdateStatus(overlay: Overlay, name: string, changes: Changes<UpdateStatus>): void {
  const service = overlay.get('service', name);
  if (service === undefined) return;
  const update = withoutUndefined<UpdateStatus>({ ...service.status.update, ...changes });
  const status = withField(service.status, 'update', Object.keys(update).length === 0 ? undefined : update);
  overlay.put('service', { ...service, status });
}

/** The current rows of the services that take part in the update of the app. */
export const servicesInUpdate = (overlay: Overlay, { services }: AppMembers): readonly Service[] =>
  services.flatMap(({ metadata }) => overlay.get('service', metadata.name) ?? []).filter(activeUpdate);

/** Writes the change to all services of the app, so that a new leader can continue. */
export function patchActiveUpdate(
  overlay: Overlay,
  app: AppMembers,
  changes: Changes<UpdateRun> | ((service: Service) => Changes<UpdateRun>),
): void {
  for (const service of servicesInUpdate(overlay, app)) {
    const own = typeof changes === 'function' ? changes(service) : changes;
    patchUpdateStatus(overlay, service.metadata.name, {
      run: withoutUndefined<UpdateRun>({ ...activeUpdate(service), ...own }),
    });
  }
}
