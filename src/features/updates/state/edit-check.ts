// Validates a user's edit again when an undo repeats it on the earlier revision. The edit was accepted for the later one.

import type { Service, ServiceSpec } from '../../../model/objects.ts';
import { renderReason } from '../../../model/refusals/reason.ts';
import { activeUpdate } from '../../../model/services/updates.ts';
import { outcomeWith } from '../../../server/state/apply/outcome.ts';
import { portIssues } from '../../../server/state/apply/ports.ts';
import { useIssues } from '../../../server/state/apply/uses.ts';
import type { Overlay } from '../../../server/state/overlay.ts';
import { Privileges } from '../../../server/state/privileged.ts';
import { same } from '../../../server/state/same.ts';

interface Versions {
  /** As the undo has left it. */
  readonly earlier: Service;
  /** As the user has left it. */
  readonly edited: Service;
  /** The combination of both. */
  readonly wanted: Service;
}

/** The fields that may refer to each other, as a health check names a port. */
function structureOf(spec: ServiceSpec): object {
  const { env: _env, image: _image, replicas: _replicas, stopped: _stopped, ...structure } = spec;
  return structure;
}

/**
 * Why `wanted` must not run. The rules of manifests change between releases, so apply cannot use them. Instead, the structure must be
 * one that has passed them as a whole.
 */
export function obstacleToEdit(overlay: Overlay, { earlier, edited, wanted }: Versions): string | undefined {
  const { metadata, spec } = wanted;
  if (![earlier, edited].some((one) => same(structureOf(one.spec), structureOf(spec))))
    return 'it was checked together with fields that the undo has taken back';
  const [issue] = [...useIssues(overlay)(spec), ...portIssues(outcomeWith(overlay, metadata.name, spec))];
  if (issue !== undefined) return `it does not fit the earlier revisions (${issue.message})`;
  const privilege = activeUpdate(edited)?.isEditedByDeveloper && new Privileges(overlay).of(wanted);
  return privilege && `a developer made it, and the earlier revision ${renderReason(privilege)}`;
}
