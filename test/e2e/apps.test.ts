// An app of processes with a one-shot step, through a drain and the loss of its node, and the first app of a new cluster.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import { Cluster } from './cluster.ts';
import { Following } from './following.ts';
import type { Program } from './program.ts';

let cluster: Cluster;

const call = (line: string, input = ''): Promise<Outcome> =>
  orion(line.split(' '), { ORION_PEERS: cluster.peerUrls().join() }, {}, { input });

/** Each program notes its name and node. The step does so at its end, and the others at their start. */
function manifest(stepStatus: number, version?: 'changed'): string {
  const note = `echo $ORION_SERVICE_NAME; echo $ORION_SERVICE_NAME@$ORION_NODE_ID >> ${join(cluster.directory, 'seen')}`;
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
    program('web', `${note}; exec sleep ${version ? 7200 : 3600}`, { dependsOn: ['db', 'migrate'] }),
    ...(version ? [program('extra', `${note}; exec sleep 3600`, {})] : []),
  ];
  const more = version && { jobs: [program('report', 'true', {})], volumes: [{ name: 'files' }] };
  const head = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'shop' } };
  return JSON.stringify({ ...head, spec: { together: true, services, ...more } });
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
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  expect((await call('apply -f - --wait', manifest(3))).exitCode).toBe(1);
  expect((await call('why web')).stdout).toMatch(/step migrate.*status 3[^]*app shop, on node-/);
  expect((await call('why shop')).stdout).toMatch(
    /^app\/shop: 1 problem\n\nservice\/migrate: .*failed[^]*service\/web waits for it[^]*service\/db +ready/,
  );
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
  await cluster.untilRuns('web', 1); // Until then, the app would move back to a node that returns.
  agent.start();
  await cluster.until(
    'the lost node has stopped its replicas',
    () => cluster.servicePids(agent).length === 0,
  );

  await operateAsOne();
});

/** The commands on `app/shop`, which runs. */
async function operateAsOne(): Promise<void> {
  const namesSince = (count: number): readonly string[] =>
    seen()
      .slice(count)
      .map((line) => line.replace(/@.*/, ''));
  const run = async (line: string, input = ''): Promise<Outcome> => {
    const outcome = await call(line, input);
    expect({ line, ...outcome }).toMatchObject({ exitCode: 0 });
    return outcome;
  };
  await run('rollout status app/shop');
  await run('stop app/shop --wait');
  expect(cluster.agents.flatMap((agent) => cluster.servicePids(agent))).toEqual([]);
  const beforeStart = seen().length;
  await run('start shop --wait');
  expect(namesSince(beforeStart)).toEqual(['db', 'migrate', 'web']);
  expect((await run('logs app/shop')).stdout).toMatch(
    /^db\/0 \S+ db\nmigrate\/0 \S+ migrate\nweb\/0 \S+ web\n$/,
  );
  expect((await call('logs shpo')).stderr).toContain('did you mean app/shop?');

  const follower = new Following([
    'logs',
    'app/shop',
    '-f',
    '-o',
    'json',
    '--peers',
    cluster.peerUrls().join(),
  ]);
  onTestFinished(() => follower.interrupt());
  await follower.untilLines('the log is followed', (lines) => lines.length === 3);
  await run('apply -f - --wait', manifest(0, 'changed'));
  await follower.untilLines('the new member is followed', (lines) =>
    lines.some((line) => /"source":"extra".*"line":"extra"/.test(line)),
  );
  const beforeRestart = seen().length;
  await run('restart app/shop --wait');
  expect(namesSince(beforeRestart).toSorted()).toEqual(['db', 'extra', 'web']);
  expect((await run('rollout history app/shop')).stdout).toMatch(
    /web \(restart\)\n.*extra \(created\), web \(command\)/,
  );
  const undone = await run('rollout undo app/shop --wait');
  expect(undone.stdout.match(/^\S+(?= rolls back)/gm)).toEqual(['service/web']);
  expect(undone.stderr).toMatch(/service\/extra was added[^]*job\/report was created/);

  expect((await run('describe app/shop')).stdout).toMatch(
    /Node: +node-[^]*Jobs:\n.*\nreport [^]*Volumes:\n.*\nfiles /,
  );
  expect((await call('delete app shop')).exitCode).toBe(2);
  const deleted = await run('delete app/shop --yes');
  expect(deleted.stdout.match(/ deleted$/gm)).toHaveLength(5);
  expect(deleted.stderr).toContain('orion delete volume files');
  await run('wait app/shop --for delete');
  await run('delete volume files --yes');
}

test('an app is protected in the first moments of a cluster', async () => {
  cluster = await Cluster.create({ peers: 1, agents: 3 });
  onTestFinished(() => cluster.stop());
  const file = join(cluster.directory, 'compose.yaml');
  writeFileSync(file, 'name: shop\nservices: { web: { image: shop, volumes: ["./data:/data"] } }');
  await call('start --help'); // Loads the command, which would take longer than those moments.
  // Agents that are already dialling usually register before the level rises.
  for (const program of [...cluster.agents, ...cluster.peers]) program.start();
  const client = new OrionClient({ peers: cluster.peerUrls() });
  const node = await cluster.until(
    'an agent has registered',
    async () => (await client.list('nodes')).items[0],
  );
  const [protection, { spec }] = await Promise.all([
    call(`start ${file} --protect --yes --no-wait`),
    client.addDisk(node.metadata.name, 'slow', join(cluster.directory, 'disk')),
  ]);
  expect(protection).toMatchObject({ exitCode: 0 });
  expect((await client.get('services', 'shop-web')).spec.volumes).toMatchObject([{ target: '/data' }]);
  expect(spec.disks).toMatchObject([{ name: 'slow' }]);
});
