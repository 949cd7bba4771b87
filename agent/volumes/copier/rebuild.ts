// Rebuilds a peak (peaks.ts) as a plain directory, from its saved blocks and the copy. keeper.ts does that
// before it keeps the peak. The result shares no inode with the copy once the transfer is applied.

import * as fs from 'node:fs';
import { link } from '../../file-systems/operations.ts';
import { hasReflinks } from '../../file-systems/traits.ts';
import { applyPass, withSpaceCheck } from './applier.ts';
import { Catalog } from './catalog.ts';
import { decodeEntry, type Entry, hasSameContent } from './entry.ts';
import { readFrames } from './frames.ts';
import { blocksOf, missingBytes, type KeptGenerationReader } from './kept-generation-reader.ts';
import { Tree } from './tree.ts';

/** Creates `to`. `nextIndex` is of the copy after the transfer, which needs `spareBytes`. Throws DISK_FULL. */
export async function rebuild(
  reader: KeptGenerationReader,
  to: string,
  { nextIndex, spareBytes }: { nextIndex: string; spareBytes: number },
): Promise<void> {
  const { savedBlockDirectories, work } = reader.options;
  let neededBytes = spareBytes;
  if (!hasReflinks(savedBlockDirectories[0] ?? '')) {
    for await (const { entry, whole } of generationEntries(reader, nextIndex))
      if (entry.size > 0 && whole === undefined)
        neededBytes += missingBytes(entry, blocksOf(entry), reader.placeOf(entry));
  }
  work.requireSpace(neededBytes);
  fs.mkdirSync(to, 0o700);
  await Tree.with(to, (tree) =>
    applyPass(to, work, async (apply) => {
      for await (const { entry, whole } of generationEntries(reader, nextIndex)) {
        if (entry.size > 0) link(whole ?? (await reader.complete(entry)), tree.at(entry.path));
        await withSpaceCheck(apply, work)({ kind: 'put', entry, isNew: entry.size === 0 });
      }
    }),
  );
}

/** `whole`: a saved file that is exactly the entry, and that the copy with the index `next` does not have. */
export async function* generationEntries(
  reader: KeptGenerationReader,
  next: string,
  isWanted: (entry: Entry) => boolean = () => true,
): AsyncGenerator<{ readonly entry: Entry; readonly whole: string | undefined }, void> {
  const { generation, work } = reader.options;
  const staying = await new Catalog(next, 'content').load(work);
  const stays = (entry: Entry): boolean =>
    staying.find(entry, (one) => hasSameContent(one, entry)).length > 0;
  try {
    for (const body of readFrames(generation.file)) {
      const entry = decodeEntry(body);
      if (isWanted(entry))
        yield { entry, whole: entry.size > 0 ? await reader.wholeOf(entry, stays(entry)) : undefined };
      if (work.isDue) await work.yield();
    }
  } finally {
    staying.close();
  }
}
