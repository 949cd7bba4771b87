// A digest of the routing rows, from which a leader sees that an agent is up to date. It avoids resending thousands of
// rows after an election.

import { hash128 } from '../../lib/hash.ts';

/** `texts`: the JSON text of each row, by its key. */
export const digestOfRows = (texts: ReadonlyMap<string, string>): string =>
  hash128(
    [...texts]
      .map(([key, text]) => `${key} ${text}`)
      .toSorted()
      .join('\n'),
  );
