// The leader's plans that a view shows while it is open.

import type { LossResponse } from '../../protocol/api/api.ts';
import type { AppView } from '../../protocol/api/apps.ts';
import type { Fetched } from './response.ts';

export class Plans {
  /** By node. */
  readonly losses = new Map<string, Fetched<LossResponse>>();
  /** By name. */
  apps: Fetched<ReadonlyMap<string, AppView>>;
}
