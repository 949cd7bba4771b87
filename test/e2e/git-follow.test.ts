// `orion git follow` in an insecure cluster, with real git over loopback. test/gitea has credentials, statuses and previews.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Repository, Service } from '../../src/model/objects.ts';
import type { AuditResponse } from '../../src/protocol/api/operations.ts';
import type { OpenApiDocument } from '../../src/server/api/spec/openapi.ts';
import { Contract } from '../contract/contract.ts';
import { commitFiles } from '../git/commit-files.ts';
import { journey } from '../journey.ts';
import { Cluster } from './cluster.ts';
import { Shell } from './shell.ts';

let cluster: Cluster;
let shell: Shell;
let isReachable = true;
const daemons: Promise<unknown>[] = [];

const server = createServer((socket) => (isReachable ? serveGit(socket) : socket.destroy()));

function serveGit(socket: Socket): void {
  socket.on('error', () => undefined);
  const options = ['--inetd', '--export-all', '--log-destination=none', `--base-path=${cluster.directory}`];
  const daemon = spawn('git', ['daemon', ...options], { stdio: ['pipe', 'pipe', 'ignore'] });
  daemons.push(once(daemon, 'close'));
  daemon.stdout
    .pipe(socket)
    .pipe(daemon.stdin)
    .on('error', () => undefined);
  socket.on('close', () => daemon.stdin.end());
}

const git = (...args: string[]): string =>
  execFileSync('git', ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.com', ...args], {
    cwd: join(cluster.directory, 'shop'),
    env: { PATH: process.env['PATH'] },
    encoding: 'utf8',
  }).trim();

const manifest = `
apiVersion: orion/v1
kind: Config
metadata: { name: another-name }
spec:
  services:
    - name: web
      runtime: node
      entry: server.cjs
      source: .
      ports: [{ name: http }]
      health: { ready: { http: /, everySeconds: 0.2 }, startSeconds: 300 }
      rollout: { healthySeconds: 0 }
`;

/** Commits a server that becomes ready when the expression `isReady` is true. */
function commit(message: string, isReady = 'true'): string {
  const directory = join(cluster.directory, 'shop/app');
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'orion.yaml'), manifest);
  const script = `// ${message}
require('node:http')
  .createServer((_, response) => response.writeHead(${isReady} ? 200 : 503).end(process.env.ORION_COMMIT))
  .listen(process.env.PORT, '127.0.0.1');`;
  writeFileSync(join(directory, 'server.cjs'), script);
  git('add', '.');
  git('commit', '-m', message);
  return git('rev-parse', 'HEAD');
}

const urlOf = (name: string): string => `git://127.0.0.1:${(server.address() as AddressInfo).port}/${name}`;

const follow = (every: string): Promise<Repository> =>
  shell.json('git', 'follow', 'shop', urlOf('shop'), '--path', 'app', '--prune', '--every', every);

const untilState = (id: string, state: string): Promise<unknown> =>
  cluster.until(`${id} is ${state}`, async () => {
    const { body: shop } = await cluster.get<Repository>('/api/repositories/shop');
    return shop.status.deployments.some((one) => one.commit.id === id && one.state === state);
  });

async function served(): Promise<string> {
  const [replica] = await cluster.untilRuns('web', 1);
  return (await fetch(`http://127.0.0.1:${replica!.status.ports['http']}`)).text();
}

async function failedSync(): Promise<string> {
  const { exitCode, stderr } = await shell.run('git', 'sync', 'shop');
  expect({ exitCode, stderr }).toMatchObject({ exitCode: 1 });
  return stderr;
}

beforeAll(async () => {
  cluster = await Cluster.start();
  shell = new Shell(cluster);
  await cluster.atHighestLevel();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  mkdirSync(join(cluster.directory, 'shop'));
  git('init', '--initial-branch=trunk');
});

afterAll(async () => {
  server.close();
  await cluster.stop();
  await Promise.all(daemons);
});

test.each([
  [['http://ada:hunter2@127.0.0.1/shop.git'], '--credentials SECRET'],
  [['/nonexistent', '--every', '1s'], 'at least 2s'],
  [['/nonexistent', '--path', '../etc'], 'inside the repository'],
  [['/nonexistent', '--credentials', 'token'], 'orion cluster lock'],
])('follow %j is refused', async (args, hint) => {
  const { exitCode, stderr } = await shell.run('git', 'follow', 'shop', ...args);
  expect(exitCode).not.toBe(0);
  expect(stderr).toContain(hint);
  expect(stderr).not.toContain('hunter2');
});

journey('a repository is followed until it is removed', (step) => {
  step('sync deploys the default branch, and a webhook to a follower its next commit', async () => {
    const first = commit('First');
    await follow('1h');
    await shell.json('git', 'sync', 'shop');
    expect(await served()).toBe(first);

    const second = commit('Second');
    const contract = new Contract(
      (await cluster.get<OpenApiDocument>('/api/openapi.json')).body,
      (tag) => tag === 'hooks',
    );
    const { api } = (await cluster.followers())[0]!;
    const headers = { host: 'orion.example', 'content-type': 'application/x-www-form-urlencoded' };
    const event = { headers, body: `payload=${'x'.repeat(2_000_000)}` };
    await contract.expect(api, 'post /hooks/git/{name}', '404 NOT_FOUND');
    await contract.expect(api, 'post /hooks/git/{name}', '202', { ...event, path: { name: 'shop' } });
    expect(contract.failures).toEqual([]);
    await untilState(second, 'deployed');
    expect(await served()).toBe(second);
  });

  step('every peer shows an unreachable server, which changes no row', async () => {
    const before = await follow('2s');
    isReachable = false;
    expect(await failedSync()).toContain('cannot sync repository/shop');
    for (const { api } of cluster.peers) {
      const shown = await cluster.until('the error is shown', async () => {
        const shop = (await (await fetch(`${api}/api/repositories/shop`)).json()) as Partial<Repository>;
        return shop.status?.poll?.error !== undefined && shop;
      });
      expect(shown.metadata).toEqual(before.metadata);
    }
    isReachable = true;
  });

  step('a deployment and its sync outlast the leader, and the commit is applied once', async () => {
    const gate = join(cluster.directory, 'gate');
    const id = commit('Slow', `require('node:fs').existsSync('${gate}')`);
    await untilState(id, 'deploying');
    const synced = shell.run('git', 'sync', 'shop');
    const leader = await cluster.leader();
    await leader.kill();
    writeFileSync(gate, '');
    expect(await synced).toMatchObject({ exitCode: 0, stdout: expect.stringContaining(id.slice(0, 7)) });
    expect(await served()).toBe(id);
    const { items } = (await cluster.get<AuditResponse>('/api/audit')).body;
    expect(items.filter(({ path, code }) => path.endsWith(id) && code === 'OK')).toMatchObject([
      { actor: 'git/shop' },
    ]);
    leader.start();
    await cluster.ready();
  });

  step('a commit that crashes and an empty tree fail, and the last good commit keeps serving', async () => {
    const good = git('rev-parse', 'HEAD');
    commit('Broken', ')');
    expect(await failedSync()).toMatch(/service\/web: .*SyntaxError/s);
    git('rm', '-r', '.');
    git('commit', '-m', 'Empty');
    expect(await failedSync()).toContain('no directory app');
    await cluster.until('the good commit serves', async () => (await served().catch(String)) === good);
  });

  step('a deleted app comes back only when its repository is resumed', async () => {
    const id = commit('Good');
    await shell.json('git', 'sync', 'shop');
    expect((await shell.run('delete', 'app', 'shop', '--yes')).stderr).toContain('orion git resume shop');
    expect((await shell.run('git', 'ls')).stdout).toMatch(/shop .* trunk .* paused/);
    await expect(cluster.get('/api/services/web')).rejects.toThrow('NOT_FOUND');
    await shell.json('git', 'resume', 'shop');
    await cluster.until('the same commit serves', async () => (await served().catch(String)) === id);
  });

  step('pause holds a commit back, and rm leaves the service running', async () => {
    await shell.json('git', 'pause', 'shop');
    const id = commit('Fixed');
    expect((await shell.run('git', 'sync', 'shop')).stderr).toContain('orion git resume shop');
    expect((await shell.run('git', 'ls')).stdout).toMatch(/shop .* trunk .* paused/);
    await shell.json('git', 'resume', 'shop');
    await untilState(id, 'deployed');
    await shell.json('git', 'rm', 'shop');
    const services = await cluster.list<Service>('services');
    expect(services.filter(({ metadata }) => metadata.owner !== 'stack')).toMatchObject([
      { metadata: { owner: 'shop' } },
    ]);
    expect(await served()).toBe(id);
  });
});

test('--env fills the variables of a Compose file, a later follow keeps them, and only consent empties one', async () => {
  commitFiles(join(cluster.directory, 'stack'), {
    'compose.yaml':
      'services: { greeter: { image: localhost/greeter, environment: ["GREETING=${WORD:?}"] } }',
  });
  const followStack = (...args: readonly string[]): Promise<Repository> =>
    shell.json('git', 'follow', 'stack', urlOf('stack'), ...args);
  await followStack('--env', 'WORD=a=b c');
  const { spec } = await cluster.until('the commit is applied', async () =>
    (await cluster.list<Service>('services')).find(({ metadata }) => metadata.owner === 'stack'),
  );
  expect(spec.env).toMatchObject({ GREETING: 'a=b c' });
  commitFiles(join(cluster.directory, 'stack'), {
    'compose.yaml':
      'services: { greeter: { image: localhost/greeter, environment: ["GREETING=${PHRASE}"] } }',
  });
  await shell.run('git', 'sync', 'stack', '--timeout', '1s');
  const { message = '' } = await cluster.until('the renamed variable needs consent', async () =>
    (await cluster.get<Repository>('/api/repositories/stack')).body.status.deployments.find(
      ({ losses }) => losses,
    ),
  );
  expect(message).toContain('orion git follow stack --env PHRASE=VALUE');
  await shell.run('git', 'sync', 'stack', '--accept', message.split(' ').at(-1)!, '--timeout', '1s');
  await cluster.until('it is applied', async () =>
    (await cluster.list<Service>('services')).some((one) => one.spec.env['GREETING'] === ''),
  );
  await shell.json('git', 'pause', 'stack'); // so that no poll runs when the cluster stops
  expect((await followStack()).spec).toMatchObject({ variables: { WORD: 'a=b c' }, paused: true });
});
