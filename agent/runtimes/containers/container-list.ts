// Lists one agent's containers in an engine.

import type { Engine } from '../../../src/platform/engine/engine.ts';
import { labelNames } from './container-body.ts';

export interface Listed {
  readonly Id: string;
  /** Each begins with a slash. */
  readonly Names?: readonly string[] | null;
  readonly State: string;
  /** In seconds since 1970. */
  readonly Created: number;
  readonly Labels: Readonly<Record<string, string>>;
  readonly NetworkSettings?: { readonly Networks?: object | null } | null;
}

/** The value of `filters` in a query. */
export const agentFilter = (agentId: string): string =>
  encodeURIComponent(JSON.stringify({ label: [`${labelNames.agent}=${agentId}`] }));

/** Includes those that have exited. Throws EngineError or EngineGone. */
export async function listContainers(engine: Engine, agentId: string): Promise<readonly Listed[]> {
  const all = await engine.ask<readonly Listed[]>({
    path: `/containers/json?all=1&filters=${agentFilter(agentId)}`,
  });
  return all.filter(({ Labels }) => Labels[labelNames.agent] === agentId);
}
