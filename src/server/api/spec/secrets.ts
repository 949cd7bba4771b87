// The routes that write secrets.

import { deletion, sealedWrite } from './object-writes.ts';
import type { Route } from './route.ts';

export const routesOfSecrets: readonly Route[] = [
  sealedWrite('Secret', 'SecretBody', {
    summary: 'Set a secret',
    description: 'The value cannot be read back. The replicas of services that use it are replaced.',
  }),
  deletion('Secret', { summary: 'Delete a secret that no service uses' }),
];
