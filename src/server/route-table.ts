// Every route of the HTTP API, of the core and of the features, in the order in which it is documented.

import { backupRoute, documentSpec, healthSpec, memberSpec } from './api/spec/cluster.ts';
import { jobSpec } from './api/spec/jobs.ts';
import { objectSpecs } from './api/spec/objects.ts';
import type { Route, Spec } from './api/spec/route.ts';
import { secretSpec } from './api/spec/secrets.ts';
import { securitySpec } from './api/spec/security.ts';
import { sessionSpec } from './api/spec/sessions.ts';
import { tokenSpec } from './api/spec/tokens.ts';
import { usageSpec } from './api/spec/usage.ts';
import { watchRoute } from './api/spec/watch.ts';
import type { Feature } from './feature.ts';
import * as features from './features.ts';

const specs: readonly Spec[] = [
  ...objectSpecs,
  jobSpec,
  usageSpec,
  secretSpec,
  tokenSpec,
  ...Object.values<Feature>(features).map(({ spec = {} }) => spec),
  sessionSpec,
  { watchRoute },
  memberSpec,
  { backupRoute },
  healthSpec,
  documentSpec,
  securitySpec,
];

export const routeTable: readonly Route[] = specs.flatMap((spec) => Object.values(spec));
