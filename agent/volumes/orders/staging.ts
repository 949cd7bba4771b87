// Brings the data of a restore or an import to this node. It becomes the volume when the leader commits the
// next epoch.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { VolumeOrders } from '../../../src/protocol/agent/volume-orders.ts';
import { syncFileSystem } from '../../file-systems/operations.ts';
import { isDirectory } from '../directories.ts';
import type { VolumeLayout } from '../layout.ts';
import { dataName } from '../paths.ts';
import type { Staging, VolumeExtension } from './extension.ts';
import { hasMovedOriginal, pendingRevertId } from './moved-original.ts';

/** Does nothing if an earlier agent has completed it. */
export async function stage(
  layout: VolumeLayout,
  extensions: readonly VolumeExtension[],
  { operation, ...staging }: Omit<Staging, 'data'> & { readonly operation: string },
): Promise<void> {
  const entry = layout.stagedEntryOf(staging.volume, operation);
  if (existsSync(layout.pathOf('staged', entry))) return;
  // The promotion must set the present directory aside, which may be on another disk.
  layout.sites.ofName(staging.volume.name).use();
  await layout.withScratch(async (directory) => {
    const data = join(directory, dataName);
    for (const extension of extensions) await extension.stage?.({ ...staging, data });
    if (!isDirectory(data) && pendingRevertId(directory) === undefined)
      throw new Error(`this agent cannot read a source of kind ${staging.source.kind}`);
    await syncFileSystem(directory, staging.signal);
    layout.move(directory, 'staged', entry);
  }, layout.sites.forNew(staging.volume.uid));
}

/** The staged data of operations that have ended without a commit. Its source still exists. */
export function abandonedStagings(layout: VolumeLayout, { groups }: VolumeOrders): string[] {
  const needed = new Set<string>();
  for (const volume of groups.flatMap(({ volumes }) => volumes)) {
    const { operation, origin } = volume;
    if (operation !== undefined) needed.add(layout.stagedEntryOf(volume, operation.id));
    if (origin?.kind === 'staged') needed.add(layout.stagedEntryOf(volume, origin.operation));
  }
  return layout
    .entriesOf('staged')
    .filter((entry) => !needed.has(entry))
    .map((entry) => layout.pathOf('staged', entry))
    .filter((path) => !hasMovedOriginal(path));
}
