// The login to the dashboard through an OpenID Connect provider. `openid-client` is loaded at the first login.

import type { Feature } from '../../server/feature.ts';
import { oidcRoutes, oidcSpec } from './routes.ts';

export const oidcFeature = {
  spec: oidcSpec,
  start: (host) => ({ routes: oidcRoutes(host) }),
} satisfies Feature;
