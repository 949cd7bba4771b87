// Warns when a manifest that was applied does not decide what runs, because of an update, an undo or a restore, or when it
// takes data back to an earlier release.

import type { Manifest } from '../../../model/command.ts';
import { holdOfService, holdOfVolume } from '../../../model/holds/hold.ts';
import type { Service } from '../../../model/objects.ts';
import { parseImageName } from '../../../model/services/image-name.ts';
import { overriddenImageText } from '../../../model/services/replaced-images.ts';
import { parseTag } from '../../../model/services/tag-forms.ts';
import { higherTags } from '../../../model/services/tag-ranges.ts';
import { versionChangesOf } from '../../../model/volumes/version-changes.ts';
import { reachesData } from '../../state/later-images.ts';
import { rowsOf } from '../../state/rows.ts';
import type { View } from '../../state/view.ts';

/** `view` is the state after the apply, whose log index is `index`. */
export function versionWarnings(
  view: View,
  manifests: readonly Manifest[],
  index: number,
): readonly string[] {
  const warnings = manifests
    .flatMap(({ services }) => services)
    .flatMap((written) => {
      const service = view.services.get(written.name);
      if (service === undefined) return [];
      // The image of an update is a downgrade, too, once a later tag has run.
      const overridden = overriddenImageText(written, view.revisionsOf(written.name).at(-1));
      return pendingReturn(view, service) ?? downgrade(view, service, index) ?? overridden ?? [];
    });
  return [...new Set(warnings)];
}

/** A file may be outdated, as after a restore of a later version. Only tags that are versions show that. */
function downgrade(view: View, service: Service, index: number): string | undefined {
  const { metadata, spec } = service;
  const rows = view.revisionsOf(metadata.name);
  const before = rows.slice(0, -1).findLast(({ image }) => image !== undefined)?.spec.image;
  if (rows.at(-1)?.index !== index || before === undefined || spec.image === undefined) return undefined;
  const [from, to] = [parseImageName(before), parseImageName(spec.image)];
  // The range keeps 16.4 from counting as later than 16.
  const range = `>${parseTag(to.version)?.version.join('.')}`;
  if (from.name !== to.name || higherTags(to.version, [from.version], range).length === 0) return undefined;
  if (!reachesData(service, rowsOf(view))) return undefined;
  return `${metadata.name} goes back from ${from.version} to ${to.version}, on data that ${from.version} may have migrated: if the file is outdated, put ${from.version} into it and apply it again`;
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
