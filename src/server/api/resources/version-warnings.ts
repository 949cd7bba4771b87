// Warns when a manifest that was applied does not decide what runs, because of an update, an undo or a restore.

import type { Manifest } from '../../../model/command.ts';
import { holdOfService, holdOfVolume } from '../../../model/holds/hold.ts';
import type { Service } from '../../../model/objects.ts';
import { overriddenImageText } from '../../../model/services/replaced-images.ts';
import { versionChangesOf } from '../../../model/volumes/version-changes.ts';
import type { View } from '../../state/view.ts';

/** `view` is the state after the apply. */
export function versionWarnings(view: View, manifests: readonly Manifest[]): readonly string[] {
  const warnings = manifests
    .flatMap(({ services }) => services)
    .flatMap((written) => {
      const service = view.services.get(written.name);
      return service === undefined
        ? []
        : (pendingReturn(view, service) ??
            overriddenImageText(written, view.revisionsOf(written.name).at(-1)) ??
            []);
    });
  return [...new Set(warnings)];
}

/** An undo keeps only the fields that an apply has changed, and a restore of the version goes on only if it has changed none. */
function pendingReturn(view: View, service: Service): string | undefined {
  const hold = holdOfService(service);
  const isUndone =
    hold?.kind === 'undo' &&
    hold.phase !== 'starting' &&
    hold.run.failure === undefined &&
    hold.run.returnsTo !== undefined;
  const restored = [...view.table('volume').values()].find((volume) =>
    versionChangesOf([volume]).some(
      ({ name, replaces }) => name === service.metadata.name && replaces === service.status.revision,
    ),
  );
  const { title } = (isUndone ? hold : restored && holdOfVolume(restored)) ?? {};
  return (
    title &&
    `${title} is running, and may take back images and settings that this apply has left unchanged: apply again afterwards if you want them`
  );
}
