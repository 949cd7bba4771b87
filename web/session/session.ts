// The connection of the page to its cluster, and the role of its user.

import { OrionClient } from '../../src/client/client.ts';
import type { Role } from '../../src/protocol/roles.ts';

export const client = new OrionClient({ peers: [location.origin] });
export const useSession = (): { name: string; role: Role; isLocked: boolean } => ({
  name: '',
  role: 'admin',
  isLocked: false,
});
export const may = (_role: Role): boolean => true;
export const logOut = (): Promise<void> => Promise.resolve();
