// Forgets a failed update once its app has recovered. Otherwise the failure of any later rollout would be shown with
// the undo of that update, which takes back all data since then.

import { appNameOf } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { patchUpdateStatus } from './apply-run.ts';

const hasFailedResult = ({ status }: Service): boolean => status.update?.result?.outcome === 'failed';

/** Runs after each command. It acts when the next revision begins, so that the result can be read until then. */
export function forgetFailedUpdates(overlay: Overlay): void {
  if (!overlay.changes('service', (one) => hasFailedResult(one) && one.status.revision)) return;
  const failed = overlay.services().filter(hasFailedResult);
  for (const app of new Set(failed.map(appNameOf))) {
    const members = failed.filter((one) => appNameOf(one) === app);
    const earlier = members.flatMap(({ metadata }) => overlay.before('service', metadata.name) ?? []);
    const isRevised = earlier.some(
      ({ metadata, status }) => overlay.get('service', metadata.name)?.status.revision !== status.revision,
    );
    if (!isRevised || !earlier.every(hasFailedResult) || !hasRecovered(overlay, earlier)) continue;
    for (const { metadata } of members) patchUpdateStatus(overlay, metadata.name, { result: undefined });
  }
}

/** All rollouts are complete. That of the update may have completed before it failed, so it counts only next to a later one. */
function hasRecovered(overlay: Overlay, members: readonly Service[]): boolean {
  const rows = members.map(({ metadata, status }) =>
    overlay.revisionsOf(metadata.name).find(({ revision }) => revision === status.revision),
  );
  const failedAt = members[0]?.status.update?.result?.time ?? '';
  return (
    rows.every((row) => row?.result === 'complete') &&
    (rows.every((row) => row?.hasFailedUpdate !== true) || rows.some((row) => (row?.time ?? '') > failedAt))
  );
}
