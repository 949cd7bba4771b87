// The routes that write secrets.

import { deletion, replacement } from './object-writes.ts';
import type { Spec } from './route.ts';

export const secretSpec = {
  put: replacement('Secret', 'SecretBody', {
    linked: true,
    summary: 'Set a secret',
    description: 'The value cannot be read back. The replicas of services that use it are replaced.',
  }),
  delete: deletion('Secret', { linked: true, summary: 'Delete a secret that no service uses' }),
} as const satisfies Spec;
