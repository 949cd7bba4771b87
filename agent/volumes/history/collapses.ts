// Builds the notices about collapses. A volume has *collapsed* if a generation has lost most of its data; a
// holder then keeps the generation from before (copier/keeper.ts).

import type { VolumeNotice } from '../../../src/protocol/agent/volume-orders.ts';
import type { TreeSize } from '../copier/collapse.ts';
import type { KeptEntry } from '../layout.ts';

const extentText = ({ bytes, files }: TreeSize): string =>
  `${files} ${files === 1 ? 'file' : 'files'} (${Math.round(bytes / 2 ** 20)} MiB)`;

/** Returns a notice for the last collapse of each volume. `kept`: newest first. */
export function collapseNotices(kept: readonly KeptEntry[]): VolumeNotice[] {
  const collapses = kept.filter(({ collapse }) => collapse !== undefined);
  return collapses.flatMap(({ name, uid, id, collapse }): VolumeNotice[] => {
    const own = collapses.filter((one) => one.uid === uid);
    if (collapse === undefined || own[0]?.id !== id) return [];
    const parts = [
      `it collapsed from ${extentText(collapse.before)} to ${extentText(collapse.after)}`,
      `the data from before is kept: \`orion volume restore ${name} --at ${id}\` brings it back, and \`orion volume forget ${name} ${id}\` deletes it`,
      ...(own.length > 1
        ? [`\`orion volume history ${name}\` also has data from before earlier losses`]
        : []),
    ];
    return [{ uid, id, kind: 'collapse', message: parts.join('; ') }];
  });
}
