// Lists the files of a copy whose content a transfer will overwrite, remove or move, so that salvage.ts can
// save it first. It compares the indexes before and after the transfer, so the number of passes does not
// matter.

import { Catalog } from './catalog.ts';
import { type Entry, hasSameContent } from './entry.ts';
import { IndexReader } from './index-file.ts';
import type { PathFilter } from './path-filter.ts';
import type { Work } from './work.ts';

export interface Loss {
  readonly had: Entry;
  /** What its path has afterwards. */
  readonly after: Entry | undefined;
  /** `moves`: another path has its content afterwards. `leaves`: it is removed, and nothing writes to it first. */
  readonly fate: 'moves' | 'leaves' | 'changes';
}

/** `current` and `next` are the files of indexes. `touched`: see `Incoming`. */
export async function* lossesBetween(
  current: string,
  next: string,
  touched: PathFilter,
  work: Work,
): AsyncGenerator<Loss, void> {
  const [before, later, contents] = [
    new IndexReader(current),
    new IndexReader(next),
    new Catalog(next, 'content'),
  ];
  try {
    while (before.peek() !== undefined) {
      if (work.isDue) await work.yield();
      const had = before.takeBefore(undefined);
      const after = had && later.take(had.path);
      if (had === undefined || had.size === 0 || hasSameContent(after, had)) continue;
      const [twin] = (await contents.load(work)).find(had, (one) => hasSameContent(one, had));
      if (twin !== undefined) yield { had, after, fate: 'moves' };
      else yield { had, after, fate: touched.mayHave(had.path) ? 'changes' : 'leaves' };
    }
  } finally {
    for (const reader of [before, later, contents]) reader.close();
  }
}
