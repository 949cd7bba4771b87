// `--cluster` and `--all-clusters`, against a hub with canned responses.

import { expect, test } from 'vitest';
import { commands } from '../../src/cli/commands.ts';
import { OrionCli } from '../../src/cli/orion-cli.ts';
import { OrionClient } from '../../src/client/index.ts';
import { type Canned, FakeApi, problem } from './fake-api.ts';
import { orion, type Outcome } from './terminal.ts';

const list = (...names: string[]): Canned => ({
  body: { resourceVersion: '1', items: names.map((name) => ({ metadata: { name }, status: {} })) },
});
const applied: Canned = { body: { changes: [{ kind: 'Job', name: 'tidy', action: 'created' }] } };
const input = JSON.stringify({
  apiVersion: 'orion/v1',
  kind: 'Config',
  metadata: { name: 'chores' },
  spec: { jobs: [{ name: 'tidy', command: ['/bin/true'], path: '/' }] },
});
const away = problem(502, 'CLUSTER_UNREACHABLE', 'The cluster is away.');

/** The hub `home`, with the members `boat`, which is away, and `cabin`. */
async function startHub(responses: Readonly<Record<string, Canned>> = {}): Promise<{
  readonly url: string;
  readonly run: (line: string) => Promise<Outcome>;
  readonly writes: () => readonly string[];
}> {
  const elsewhere = { api: 'http://127.0.0.1:1' };
  const api = await FakeApi.start({
    'GET /api/cluster': { body: { name: 'home' } },
    'GET /api/clusters?consistency=stale': list('boat', 'cabin'),
    'GET /clusters/boat/api/cluster': away,
    'GET /clusters/cabin/api/cluster': {
      body: {
        clusterId: 'm',
        appliedIndex: 3,
        peers: [elsewhere],
        address: elsewhere,
        level: { active: 5, supported: 5 },
      },
    },
    ...responses,
  });
  return {
    url: api.url,
    run: (line) => orion(line.split(' '), { ORION_PEERS: api.url }, {}, { input }),
    writes: () =>
      api.asked.filter(({ method }) => method !== 'GET').map(({ url }) => url.replace(/\?.*/, '')),
  };
}

test('a client learns no address from a member', async () => {
  const { url } = await startHub();
  const client = new OrionClient({ peers: [url], cluster: 'cabin' });
  await client.cluster();
  expect([client.clusterId, client.peers, client.sharedUrl]).toEqual(['m', [url], undefined]);
});

test('a client refuses a name that would lead to the hub, and one that the hub does not know', async () => {
  const peers = [(await startHub()).url];
  for (const cluster of ['', '..', 'a/../..'])
    expect(() => new OrionClient({ peers, cluster })).toThrow('no member');
  await expect(new OrionClient({ peers, cluster: 'shed' }).list('nodes')).rejects.toMatchObject({
    code: 'USAGE',
  });
});

test('a member that is away does not settle an unknown outcome', async () => {
  const responses = [problem(504, 'OUTCOME_UNKNOWN', 'The link was lost.'), away, { body: {} }];
  const api = await FakeApi.start({
    'GET /clusters/cabin/api/cluster': {
      body: { appliedIndex: 3, peers: [], level: { active: 5, supported: 5 } },
    },
    get 'DELETE /clusters/cabin/api/jobs/tidy'() {
      return responses.shift() ?? away;
    },
  });
  await new OrionClient({ peers: [api.url], cluster: 'cabin', deadlineMs: 60_000 }).delete('jobs', 'tidy');
  expect(responses).toEqual([]);
});

test.each([
  ['delete job tidy --cluster cabn', 'did you mean "cabin"'],
  ['delete job tidy --cluster=', 'unknown cluster ""'],
  ['delete job tidy --cluster home,cabin', 'takes one name'],
  ['apply -f - --cluster home,shed', 'Clusters: home, boat, cabin'],
  ['apply -f - --cluster home --cluster cabin', '--cluster is given twice'],
  ['federation leave --cluster cabin', 'unknown option --cluster'],
  ['federation join x --allow admin', 'readonly or developer'],
  ['cert authority --cluster cabin', 'unexpected argument'],
  ['get jobs --all-clusters -o name', 'omits the cluster'],
  ['get jobs --all-clusters -w', '--watch'],
  ['get jobs --all-clusters --cluster cabin', 'with --cluster'],
])('%s is refused and writes nothing', async (line, message) => {
  const { run, writes } = await startHub();
  expect(await run(line)).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(message) });
  expect(writes()).toEqual([]);
});

test('every command that takes a context takes a member, except some for admins', async () => {
  const exceptions: string[] = [];
  for (const { path, load } of commands) {
    const cli = new OrionCli();
    cli.register(await load());
    const takes = (name: string): boolean =>
      cli.options().some((one) => one.takesValue && one.names.includes(name));
    if (takes('--context') !== takes('--cluster') && !path.startsWith('federation')) exceptions.push(path);
  }
  expect(exceptions.sort()).toEqual([
    'adopt',
    'cert authority',
    'cert rotate',
    'cluster lock',
    'cluster recovery-sheet',
    'eject',
    'upgrade',
  ]);
});

test('a suggested command comes with a reminder of the member', async () => {
  const { run, writes } = await startHub();
  expect((await run('delete job tidy --cluster cabin')).stderr).toContain('note: add --cluster cabin');
  expect((await run('delete job tidy --cluster home')).stderr).not.toContain('note:');
  expect(writes()).toEqual(['/clusters/cabin/api/jobs/tidy', '/api/jobs/tidy']);
});

test('apply stops at the first cluster that fails, and says how far it got', async () => {
  const { run, writes } = await startHub({
    'POST /clusters/cabin/api/apply': applied,
  });
  const { exitCode, stdout, stderr } = await run('apply -f - --cluster cabin,boat,home -o json');
  expect(stderr).toContain('stopped at cluster boat; done: cabin; not tried: home');
  expect(JSON.parse(stdout)).toMatchObject({ cluster: 'cabin' });
  expect(exitCode).toBe(3);
  expect(writes()).toEqual(['/clusters/cabin/api/apply']);
});

test('a partial list names what is missing, and a member cannot pose as another', async () => {
  const { run } = await startHub({
    'GET /api/jobs': list('a'),
    'GET /clusters/cabin/api/jobs': { body: { items: [{ metadata: { name: 'b' }, cluster: 'home' }] } },
  });
  const { exitCode, stdout, stderr } = await run('get jobs --all-clusters -o json');
  expect(JSON.parse(stdout)).toMatchObject({
    items: [
      { metadata: { name: 'a' }, cluster: 'home' },
      { metadata: { name: 'b' }, cluster: 'cabin' },
    ],
    missing: [{ cluster: 'boat', error: expect.stringContaining('away') }],
  });
  expect(stderr).toContain('cluster boat is missing');
  expect(exitCode).toBe(1);
});
