// By which a leader knows that an agent has the current rows already (network.ts): after an election, thousands of rows need not be sent again.

import { hash128 } from '../../lib/hash.ts';

/** `texts`: the JSON text of each row, by its key. */
export const digestOfRows = (texts: ReadonlyMap<string, string>): string =>
  hash128(
    [...texts]
      .map(([key, text]) => `${key} ${text}`)
      .toSorted()
      .join('\n'),
  );
