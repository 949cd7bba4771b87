// The origin of a command that a peer proposes for itself instead of for an API caller.

import { randomId } from '../lib/hash.ts';
import type { Origin } from './command.ts';

/** `path` is the equivalent route. */
export const ownOrigin = (peer: string, path: string): Origin => ({
  actor: `peer/${peer}`,
  agent: 'orion',
  from: '',
  method: 'POST',
  operation: randomId(),
  path,
});
