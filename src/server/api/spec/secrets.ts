// The routes of what the cluster keeps sealed, beside those that read the objects: secrets, and certificates with their keys.

import { deletion, sealedWrite } from './object-writes.ts';
import type { Route } from './route.ts';

export const routesOfSecrets: readonly Route[] = [
  sealedWrite('Secret', 'SecretBody', {
    summary: 'Set a secret',
    description: 'The value cannot be read back. The replicas of services that use it are replaced.',
  }),
  deletion('Secret', { summary: 'Delete a secret that no service uses' }),
  sealedWrite('Certificate', 'CertificateBody', {
    summary: 'Set a certificate from files',
    description: 'Routes name it in `tls`. Nobody can read its private key again.',
  }),
  deletion('Certificate', {
    summary: 'Delete a certificate that no route names',
    description: 'One that a route with `tls: auto` needs is ordered anew.',
  }),
];
