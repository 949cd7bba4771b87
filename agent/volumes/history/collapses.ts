// Reports the collapses whose earlier generations this node keeps (copier/keeper.ts).

import type { VolumeNotice } from '../../../src/protocol/agent/volume-orders.ts';
import type { Extent } from '../copier/collapse.ts';
import type { KeptEntry } from '../layout.ts';

const extentText = ({ bytes, files }: Extent): string =>
  `${files} ${files === 1 ? 'file' : 'files'} (${Math.round(bytes / 2 ** 20)} MiB)`;

/** The last one of each volume. `kept`: newest first. */
export const collapseNotices = (kept: readonly KeptEntry[]): VolumeNotice[] =>
  kept
    .filter(({ collapse }) => collapse !== undefined)
    .filter(({ uid }, at, all) => all.findIndex((one) => one.uid === uid) === at)
    .flatMap(({ name, uid, id, collapse }) => {
      if (collapse === undefined) return [];
      const loss = `it collapsed from ${extentText(collapse.before)} to ${extentText(collapse.after)}`;
      const hint = `\`orion volume restore ${name} --at ${id}\` brings that back, and \`orion volume forget ${name} ${id}\` deletes it`;
      return {
        uid,
        id,
        kind: 'collapse',
        message: `${loss}; the data from before is kept for 7 days: ${hint}`,
      };
    });
