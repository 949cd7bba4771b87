// A peer that keeps no archives.

import { OrionError } from '../../src/lib/errors.ts';
import type { Archives } from '../../src/protocol/api/archives.ts';

const full = (): never => {
  throw new OrionError('STORE_FULL', 'there is no room');
};

export const noArchives: Archives = {
  list: () => [],
  status: (digest) => ({ digest, state: 'absent', received: 0 }),
  append: async () => full(),
  read: async () => {
    throw new OrionError('NOT_FOUND', 'there is none');
  },
  obtain: full,
  copy: async ({ digest }) => ({ digest, copies: 0, needed: 1, received: 0, problems: [] }),
  ensure: async () => {},
  named: () => [],
  sort: async () => ({ here: [], lost: [] }),
};
