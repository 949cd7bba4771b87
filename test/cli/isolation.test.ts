// The commands around strict isolation: the list before it takes effect, `why` and `doctor`.

import { expect, test } from 'vitest';
import { assertIsolable } from '../../src/cli/commands/adopt/preparation.ts';
import { examineIsolation } from '../../src/cli/install/isolation-check.ts';
import { OrionClient } from '../../src/client/client.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { unprivileged } from '../../src/model/scheduling/isolation.ts';
import type { IsolationNotice } from '../../src/protocol/api/isolation.ts';
import { imported } from '../importing/isolated-cluster.ts';
import { Lab } from '../state/lab.ts';
import { like } from '../wording.ts';
import { FakeApi } from './fake-api.ts';
import { service } from './objects.ts';
import { orion } from './terminal.ts';

const notices: readonly IsolationNotice[] = [
  { kind: 'restart', services: ['db'], message: 'app/shop restarts' },
  { kind: 'open', services: ['wiki'], message: 'app/wiki stays open' },
  { kind: 'refusal', services: ['web', 'db'], message: 'a connection from web to db was refused' },
];

const listOf = (...items: readonly object[]) => ({ body: { items, resourceVersion: '7' } });

const inApp = (name: string): object => ({ ...service(name), spec: { ...service(name).spec, app: name } });

const clusterWith = (isStrict: boolean): Promise<FakeApi> =>
  FakeApi.start({
    'GET /api/isolation': { body: { isStrict, notices } },
    'GET /api/security': { body: { mode: 'open' } },
    'PUT /api/settings/orion-isolation': { body: {} },
    'GET /api/services': listOf(inApp('web'), inApp('db'), inApp('other')),
    ...Object.fromEntries(
      ['jobs', 'assignments', 'nodes', 'events'].map((one) => [`GET /api/${one}`, listOf()]),
    ),
  });

const isWritten = ({ asked }: FakeApi): boolean => asked.some(({ method }) => method === 'PUT');

const setStrict = ({ url }: FakeApi): string[] => [
  'setting',
  'set',
  'orion-isolation',
  'strict',
  '--peers',
  url,
];

test.for([
  ['a script', undefined, true],
  ['a user who agrees', 'y\n', true],
  ['a user who declines', 'n\n', false],
] as const)('%s sees the list before the setting is written', async ([, input, isSet]) => {
  const api = await clusterWith(false);
  const terminal = input === undefined ? {} : { input, isTerminal: true, isInputTerminal: true };
  const { stderr, exitCode } = await orion(setStrict(api), {}, {}, terminal);
  expect(stderr).toContain('  app/shop restarts\n  app/wiki stays open\n');
  expect([isWritten(api), exitCode === 0]).toEqual([isSet, isSet]);
});

test('why shows a refusal for its two sides only', async () => {
  const { url } = await clusterWith(true);
  const shows = async (name: string): Promise<boolean> =>
    (await orion(['why', name, '--peers', url])).stdout.includes('from web to db was refused');
  expect(await Promise.all(['web', 'db', 'app/web', 'app/db', 'other'].map(shows))).toEqual([
    true,
    true,
    true,
    true,
    false,
  ]);
});

test('doctor recommends it, and warns of the API of an insecure cluster', async () => {
  const { url } = await clusterWith(false);
  expect(await examineIsolation(() => new OrionClient({ peers: [url] }))).toMatchObject([
    { check: 'api', state: 'warning', found: like('… every container can use its API …') },
    { check: 'isolation', state: 'warning', remedy: like('`orion setting set orion-isolation strict` …') },
  ]);
});

test.for([
  ['nft is missing: install the package nftables', false, true],
  [`${unprivileged.user}: run it as root`, true, true],
  [`${unprivileged.user}: run it as root`, false, false],
] as const)(
  'adoption on a node where %s, of an app that is internal: %s',
  async ([problem, internal, isRefused]) => {
    const lab = new Lab();
    lab.register('a', {
      facts: { arch: 'x64', gpus: [], disks: [], runtimes: [], isolationProblem: problem },
    });
    const { url } = await FakeApi.start({ 'GET /api/nodes/a': { body: lab.node('a') } });
    const text = `services: { db: { image: app } }\nnetworks: { default: { internal: ${internal} } }`;
    const refusal = await assertIsolable(
      new OrionClient({ peers: [url] }),
      'a',
      imported(lab, 'shop', text).draft,
    ).then(() => '', messageOf);
    expect(refusal.includes(problem)).toBe(isRefused);
  },
);
