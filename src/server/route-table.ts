// Every route of the HTTP API, of the core and of the features, in the order in which it is documented.

import { deviceSpec } from './api/dashboard/devices.ts';
import { invitationSpec } from './api/dashboard/invitations.ts';
import { sessionSpec } from './api/dashboard/sessions.ts';
import { restrictionSpec } from './api/resources/restrictions.ts';
import { secretSpec } from './api/resources/secrets.ts';
import { securitySpec } from './api/resources/security.ts';
import { tokenSpec } from './api/resources/tokens.ts';
import { usageSpec } from './api/resources/usage.ts';
import { documentSpec, healthSpec, memberSpec } from './api/spec/cluster.ts';
import { jobSpec } from './api/spec/jobs.ts';
import { objectSpecs } from './api/spec/objects.ts';
import type { Route, Spec } from './api/spec/route.ts';
import { snapshotRoute, watchRoute } from './api/spec/watch.ts';
import type { Feature } from './feature.ts';
import * as features from './features.ts';

const specs: readonly Spec[] = [
  ...objectSpecs,
  jobSpec,
  usageSpec,
  secretSpec,
  tokenSpec,
  restrictionSpec,
  ...Object.values<Feature>(features).map(({ spec = {} }) => spec),
  sessionSpec,
  deviceSpec,
  invitationSpec,
  { snapshotRoute, watchRoute },
  memberSpec,
  healthSpec,
  documentSpec,
  securitySpec,
];

export const routeTable: readonly Route[] = specs.flatMap((spec) => Object.values(spec));
