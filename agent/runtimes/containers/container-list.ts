// Lists one agent's containers in an engine.

import { type Engine, isStatus } from '../../../src/platform/engine/engine.ts';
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
  const all = await engine
    .ask<readonly Listed[]>({
      path: `/containers/json?all=1&filters=${agentFilter(agentId)}`,
    })
    .catch(async (error: unknown) => {
      if (isStatus(error, 500) && (await engine.isPodman())) return listNatively(engine, agentId);
      throw error;
    });
  return all.filter(({ Labels }) => Labels[labelNames.agent] === agentId);
}

interface NativelyListed extends Pick<Listed, 'Id' | 'Names' | 'State' | 'Labels'> {
  readonly Created: string;
  readonly Networks?: readonly string[] | null;
}

/** One container whose files a power cut has emptied fails Podman's compatible list, but not its own. */
async function listNatively(engine: Engine, agentId: string): Promise<readonly Listed[]> {
  const all = await engine.ask<readonly NativelyListed[]>({
    path: `/v4.0.0/libpod/containers/json?all=true&filters=${agentFilter(agentId)}`,
  });
  return all.map(({ Id, Names, State, Labels, Created, Networks }) => ({
    Id,
    State,
    Labels,
    Names: (Names ?? []).map((name) => `/${name}`),
    Created: Math.floor(Date.parse(Created) / 1_000),
    NetworkSettings: { Networks: Object.fromEntries((Networks ?? []).map((name) => [name, {}])) },
  }));
}
