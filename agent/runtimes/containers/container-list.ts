// Lists the containers of an engine.

import { hash128 } from '../../../src/lib/hash.ts';
import { type Engine, isStatus } from '../../../src/platform/engine/engine.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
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
  readonly Mounts?:
    | readonly {
        readonly Name?: string;
        readonly Source?: string;
        readonly Destination?: string;
        readonly RW?: boolean;
      }[]
    | null;
}

/** Legacy links give a container further names, such as `/web/db`. */
export const nameOf = ({ Names }: Listed): string =>
  Names?.find((name) => name.lastIndexOf('/') <= 0)?.replace(/^\//, '') ?? '';

export const indexOf = ({ Labels }: Listed): number => Number(Labels[labelNames.replica]?.split('-').at(-1));

/** The name under which a container is created. `place` names the directories of its files. */
export const nameForPlace = (
  agentId: string,
  { service, index }: Pick<Assigned, 'service' | 'index'>,
  place: string,
): string => `orion-${service.replace('/', '-')}-${index}-${hash128(`${agentId} ${place}`).slice(0, 12)}`;

export const nameForAmbassador = (agentId: string, service: string): string =>
  nameForPlace(agentId, { service: `ambassador-${service}`, index: 0 }, '');

/** The name under which a container of an agent was created. It may have Compose's now (names.ts). */
export function ownNameOf(listed: Listed): string {
  const { [labelNames.agent]: agentId = '', [labelNames.service]: service = '', ...labels } = listed.Labels;
  if (labelNames.command in labels) return nameOf(listed);
  const represented = labels[labelNames.ambassador];
  if (represented !== undefined) return nameForAmbassador(agentId, represented);
  const place = labels[labelNames.place] ?? labels[labelNames.assignment] ?? '';
  return nameForPlace(agentId, { service, index: indexOf(listed) }, place);
}

/** The value of `filters` in a query. */
export const agentFilter = (agentId: string): string =>
  encodeURIComponent(JSON.stringify({ label: [`${labelNames.agent}=${agentId}`] }));

/** Those of one agent, also those that have exited. Throws EngineError or EngineGone. */
export async function listContainers(engine: Engine, agentId: string): Promise<readonly Listed[]> {
  const all = await listAllContainers(engine, `&filters=${agentFilter(agentId)}`);
  return all.filter(({ Labels }) => Labels[labelNames.agent] === agentId);
}

export async function listAllContainers(engine: Engine, query = ''): Promise<readonly Listed[]> {
  const all = await engine
    .ask<readonly Listed[]>({ path: `/containers/json?all=1${query}` })
    .catch(async (error: unknown) => {
      if (isStatus(error, 500) && (await engine.isPodman())) return listNatively(engine, query);
      throw error;
    });
  return all.map((one) => Object.assign(one, { Labels: { ...one.Labels } })); // Podman writes null for none.
}

interface NativelyListed extends Pick<Listed, 'Id' | 'Names' | 'State' | 'Labels'> {
  readonly Created: string;
  readonly Networks?: readonly string[] | null;
}

/** One container whose files a power cut has emptied fails Podman's compatible list, but not its own. */
async function listNatively(engine: Engine, query: string): Promise<readonly Listed[]> {
  const all = await engine.ask<readonly NativelyListed[]>({
    path: `/v4.0.0/libpod/containers/json?all=true${query}`,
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
