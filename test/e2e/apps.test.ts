// An app of processes with a one-shot step, through a drain and the loss of its node.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import { Cluster } from './cluster.ts';
import type { Program } from './program.ts';

let cluster: Cluster;
afterEach(() => cluster.stop());

const call = (line: string, input = ''): Promise<Outcome> =>
  orion(line.split(' '), { ORION_PEERS: cluster.peerUrls().join() }, {}, { input });

/** Each program notes its name and node. The step does so at its end, and the others at their start. */
function manifest(stepStatus: number): string {
  const note = `echo $ORION_SERVICE_NAME@$ORION_NODE_ID >> ${join(cluster.directory, 'seen')}`;
  const program = (name: string, script: string, fields: object): object => ({
    name,
    path: '/',
    command: ['sh', '-c', script],
    ...fields,
  });
  const ready = { command: ['sh', '-c', `grep -qx db@$ORION_NODE_ID ${join(cluster.directory, 'seen')}`] };
  const services = [
    program('db', `${note}; exec sleep 3600`, { health: { ready } }),
    program('migrate', `sleep 1; ${note}; exit ${stepStatus}`, { restart: 'never', dependsOn: ['db'] }),
    program('web', `${note}; exec sleep 3600`, { dependsOn: ['db', 'migrate'] }),
  ];
  const head = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'shop' } };
  return JSON.stringify({ ...head, spec: { together: true, services } });
}

const seen = (): readonly string[] =>
  readFileSync(join(cluster.directory, 'seen'), 'utf8').trim().split('\n');

/** Resolves with the node on which web starts for the `count`th time. */
const nodeOfStart = (count: number): Promise<string> =>
  cluster.until(`web has started ${count} times`, () =>
    seen()
      .filter((line) => line.startsWith('web@'))
      .at(count - 1)
      ?.slice('web@'.length),
  );

const agentOf = (node: string): Program =>
  present(
    cluster.agents.find(({ id }) => id === node),
    'the node has an agent',
  );

test('an app waits for its step, and moves as one at a drain and after the loss of its node', async () => {
  cluster = await Cluster.start({ peers: 1, agents: 3 });
  await cluster.atHighestLevel();
  expect((await call('apply -f - --wait', manifest(3))).exitCode).toBe(1);
  expect((await call('why web')).stdout).toMatch(/step migrate.*status 3[^]*app shop, on node-/);
  expect(await call('apply -f - --wait', manifest(0))).toMatchObject({ exitCode: 0 });
  const first = await nodeOfStart(1);
  expect(seen()).toEqual(['db', 'migrate', 'migrate', 'web'].map((name) => `${name}@${first}`));

  const exported = (await call('export web migrate db')).stdout;
  expect(exported).toContain('together: true');
  expect((await call('apply -f -', exported)).stdout.match(/unchanged/g)).toHaveLength(3);

  expect((await call(`node drain ${first} --wait`)).exitCode).toBe(0);
  const second = await nodeOfStart(2);
  const third = cluster.agents.find(({ id }) => id !== first && id !== second)?.id;
  expect(cluster.servicePids(agentOf(first))).toEqual([]);
  expect((await call('describe service web')).stdout).toContain(`shop, on ${second}`);
  const plan = (await call(`plan --lose ${second}`)).stdout;
  expect(plan.match(new RegExp(`on ${third}, with the app shop`, 'g'))).toHaveLength(2);

  const agent = agentOf(second);
  await agent.kill();
  await nodeOfStart(3);
  expect(seen().slice(4)).toEqual([`db@${second}`, `web@${second}`, `db@${third}`, `web@${third}`]);
  agent.start();
  await cluster.until(
    'the lost node has stopped its replicas',
    () => cluster.servicePids(agent).length === 0,
  );
});
