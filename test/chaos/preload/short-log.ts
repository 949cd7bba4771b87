// Preloaded into peers: they keep only a short log. Compactions and snapshots then happen all the time, and need no flood of writes.

import { limits } from '../../../src/lib/limits.ts';

const shorter: Partial<Record<keyof typeof limits, number>> = {
  logKeepEntries: 50,
  segmentBytesMax: 256 * 1024,
};
Object.assign(limits, shorter);
