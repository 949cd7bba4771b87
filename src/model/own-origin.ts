// Whose write a command is that a peer proposes for itself, and not for a caller of the API.

import { randomId } from '../lib/hash.ts';
import type { Origin } from './command.ts';

/** `path`: the route that does the same for others. */
export const ownOrigin = (peer: string, path: string): Origin => ({
  actor: `peer/${peer}`,
  agent: 'orion',
  from: '',
  method: 'POST',
  operation: randomId(),
  path,
});
