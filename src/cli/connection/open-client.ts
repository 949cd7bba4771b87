// Creates every client that the CLI and the terminal UI use.

import type { ConnectionOptions } from '../../client/connection.ts';
import { OrionClient } from '../../client/index.ts';

/** `peers`: URLs of their APIs. `options`: how long they may take, and the user's credentials (credentials.ts). */
export const openClient = (
  peers: readonly string[],
  options: Omit<ConnectionOptions, 'peers'> = {},
): OrionClient => new OrionClient({ ...options, peers });
