// Asks the routes of volumes on a follower that forwards to the leader, and checks every response against the OpenAPI document.

import { expect, onTestFinished } from 'vitest';
import type { CommandBody, Origin } from '../../src/model/command.ts';
import { openApiDocument } from '../../src/server/api/spec/openapi.ts';
import type { ControlPlane } from '../../src/server/peer/control-plane.ts';
import { routeTable } from '../../src/server/route-table.ts';
import { type Ask, Contract } from '../contract/contract.ts';
import type { CopyWorld } from '../control/copy-world.ts';
import { FakeControlPlane } from './fake-control-plane.ts';
import { buildTestApi, type TestApiOptions } from './rig.ts';

const contract = new Contract(openApiDocument(routeTable));

type Asking = <Body>(operation: string, outcome: string, ask?: Ask) => Promise<Body>;

export async function followerOf(
  world: Pick<CopyWorld, 'lab'> & Partial<Pick<CopyWorld, 'states'>>,
  parts: Partial<TestApiOptions> = {},
): Promise<Asking> {
  const listen = (role: Partial<FakeControlPlane>): Promise<string> => {
    const controlPlane = Object.assign(new FakeControlPlane(), role, {
      view: world.lab.state,
      dryRun: async (body: CommandBody) => world.lab.state.dryRun(body, world.lab),
      propose: async (body: CommandBody, origin?: Origin) => {
        const { result } = world.lab.entry(body, origin);
        return result?.kind === 'repeated' ? result : { index: world.lab.state.appliedIndex, result };
      },
    }) as unknown as ControlPlane;
    const { app } = buildTestApi({ controlPlane, ...(world.states && { states: world.states }), ...parts });
    onTestFinished(() => app.close());
    return app.listen({ host: '127.0.0.1', port: 0 });
  };
  const url = await listen({ term: undefined, leader: await listen({}) });
  return async <Body>(operation: string, outcome: string, ask: Ask = {}) => {
    const { text } = await contract.expect(url, operation, outcome, { path: { name: 'data' }, ...ask });
    expect(contract.failures.splice(0)).toEqual([]);
    return (text === '' ? undefined : JSON.parse(text)) as Body;
  };
}
