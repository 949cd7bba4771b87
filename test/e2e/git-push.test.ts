// `git push orion://…` with the system's git, as a developer of a secure cluster.

import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { PushLock } from '../../src/cli/deploy/push-record.ts';
import { OrionClient } from '../../src/client/index.ts';
import { orion } from '../cli/terminal.ts';
import { Clone } from '../deploy/clone.ts';
import type { Cluster } from './cluster.ts';
import { startLocked, tokenFor } from './locked.ts';
import { freePorts } from './ports.ts';

let cluster: Cluster;
let client: OrionClient;
let env: Record<string, string>;

beforeAll(async () => {
  const locked = await startLocked({ peers: 1, agents: 1 });
  ({ cluster } = locked);
  await cluster.atHighestLevel();
  const [peers, ca] = [cluster.peerUrls(), locked.signer.certificate];
  client = new OrionClient({ peers, ca, token: await tokenFor(cluster, 'ann') });
  const { token } = await client.createToken({ name: 'dev', role: 'developer' });
  env = { ORION_PEERS: peers.join(','), ORION_CA: ca, ORION_TOKEN: token };
});
afterAll(() => cluster.stop());

async function cloneFor(app: string, origin?: Clone): Promise<Clone> {
  const clone = await Clone.create(cluster.directory, env, origin);
  await clone.git('remote', 'add', 'orion', `orion:///${app}`);
  return clone;
}

const push = ['push', 'orion', 'main'];

const site = (name: string, build = 'true', onFailure?: 'stop'): Record<string, string> => ({
  'index.html': name,
  'orion.yaml': JSON.stringify({
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name },
    spec: {
      services: [{ name, source: '.', runtime: 'static', build, rollout: { healthySeconds: 0, onFailure } }],
    },
  }),
});

const server = (word: string): string => `const { env } = process;
  require('http').createServer((_, response) => response.end(['${word}', env.ORION_COMMIT, env.COLOR].join(' '))).listen(process.env.PORT);`;

async function expectServed(output: string, text: string): Promise<void> {
  const [url = ''] = /^http:\S+/m.exec(output) ?? [];
  await expect.poll(async () => (await fetch(url)).text(), { timeout: 60_000 }).toBe(text);
}

test('a push deploys the commit of a plain project, and the next keeps its replicas, variables and port', async () => {
  const clone = await cloneFor('plain');
  const [port] = await freePorts(1);
  const first = await clone.commit({ 'package.json': '{}', 'server.js': server('one') });
  clone.write({ 'server.js': server('two') });
  expect(await clone.git(...push, '--dry-run')).toMatch(/service\/plain.*dry run/);
  await expect(client.get('services', 'plain')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await expectServed(await clone.git(...push, '-o', `port=${port}`), `one ${first} `);

  await client.scale('plain', 2);
  expect(await orion(['env', 'set', 'plain', 'COLOR=red', '--no-wait'], env)).toMatchObject({ exitCode: 0 });
  const second = await clone.commit({}, 'Say two');
  const output = await clone.git(...push);
  expect(output).toContain(`:${port}\n`);
  await expectServed(output, `two ${second} red`);
  expect(await client.get('services', 'plain')).toMatchObject({
    spec: { replicas: 2 },
    status: { commit: { id: second, author: 'Ada', message: 'Say two' } },
  });
  expect(readdirSync(clone.temporary)).toEqual([]);

  await client.delete('services', 'plain');
  await cluster.until('the app lists no commit', async () => (await clone.git('ls-remote', 'orion')) === '');
});

test('later pushes keep the files of the first, until -o file chooses others', async () => {
  const clone = await cloneFor('kept');
  const first = await clone.commit({ 'package.json': '{}', 'server.js': server('one') });
  await clone.git(...push);
  const second = await clone.commit({
    'server.js': server('two'),
    'compose.yaml': 'services: { db: { image: db } }',
  });
  const output = await clone.git(...push, '-o', 'prune');
  expect(output).toContain('-o file=compose.yaml');
  await expectServed(output, `two ${second} `);

  await client.putSetting(
    'git-push-kept',
    JSON.stringify({ deployed: { commit: first, ref: 'refs/heads/main', hasPrograms: true } }), // As 0.3.0 wrote it.
  );
  expect(await clone.git(...push, '--dry-run')).toContain('it is deployed from package.json');

  await clone.commit(site('kept'));
  expect(await clone.refused(...push, '-o', 'file=none.yaml')).toContain('has no none.yaml');
  await expectServed(await clone.git(...push, '-o', 'file=./orion.yaml'), 'kept');
  await clone.commit();
  expect(await clone.git(...push)).toContain('service/kept unchanged');
});

test('a first push that fails keeps its -o file', async () => {
  const clone = await cloneFor('chosen');
  const files = (build: string): Record<string, string> => ({
    'live.yaml': site('chosen', build)['orion.yaml'] ?? '',
    'index.html': 'chosen',
    'compose.yaml': 'services: { db: { image: db } }',
  });
  await clone.commit(files('false'));
  await clone.refused(...push, '-o', 'file=live.yaml');
  await clone.commit(files('true'));
  await expectServed(await clone.git(...push), 'chosen');
});

test('a program gets an address with the first commit that listens', async () => {
  const clone = await cloneFor('late');
  await clone.commit({ 'package.json': '{}', 'server.js': 'setInterval(() => {}, 1000)' });
  expect(await clone.git(...push)).toContain('no port was found');
  const commit = await clone.commit({ 'server.js': server('up') });
  await expectServed(await clone.git(...push), `up ${commit} `);
});

test('a push that is behind is refused unless it is forced, and only main is deployed', async () => {
  const ada = await cloneFor('order');
  const first = await ada.commit(site('order'));
  const bob = await cloneFor('order', ada);
  await expectServed(await ada.git(...push), 'order');
  const second = await ada.commit();
  expect(await ada.git(...push)).toContain('service/order unchanged');
  expect(await bob.git('ls-remote', 'orion')).toBe(`${second}\trefs/heads/main`);
  expect(await ada.git(...push)).toBe('Everything up-to-date');
  expect(await ada.refused('push', 'orion', 'HEAD~:master')).toContain('(non-fast-forward)');
  expect(await bob.refused(...push)).toContain('(fetch first)');
  expect(await bob.refused('fetch', 'orion')).toContain('keeps no git history');
  await ada.git('fetch', 'orion');

  await bob.git(...push, '--force');
  const others = await ada.refused('push', 'orion', 'main:draft', 'main:refs/tags/v1', ':master');
  expect(others.match(/\[remote rejected\]/g)).toHaveLength(3);
  expect(await ada.refused(...push, '-o', 'prnue')).toContain('unknown push option');
  expect(await ada.git('ls-remote', 'orion')).toContain(first);
  await ada.git(...push);
  await bob.git(...push, `--force-with-lease=main:${second}`);
});

test('a failed build rejects the push; the last good commit, and the same one, can be pushed again', async () => {
  const clone = await cloneFor('broken');
  const fixed = join(cluster.directory, 'fixed');
  const good = await clone.commit(site('broken'));
  await clone.git(...push);
  await clone.commit(site('broken', `echo $((6 * 7)) errors; test -e ${fixed}`));
  expect(await clone.refused(...push)).toMatch(/42 errors[^]*\[remote rejected\].*rollout failed/);
  expect(await clone.git('ls-remote', 'orion')).toContain(good);

  await cluster.until('the good commit is back', async () =>
    JSON.stringify((await cluster.get('/api/services/broken')).body).includes(good),
  );

  await clone.git('reset', '--hard', good);
  expect(await clone.git(...push)).toContain('service/broken unchanged');

  const bad = await clone.commit(site('broken', `test -e ${fixed}`, 'stop'));
  await clone.refused(...push);
  writeFileSync(fixed, '');
  await clone.git(...push);
  expect(await clone.git('ls-remote', 'orion')).toContain(bad);
});

test('the output of a build streams, and a concurrent push waits and is then behind', async () => {
  const ada = await cloneFor('race');
  const gate = join(cluster.directory, 'gate');
  await ada.commit(site('race', `echo compiling; until test -e ${gate}; do sleep 0.1; done`));
  const bob = await cloneFor('race', ada);
  await ada.commit();
  let output = '';
  const collect = (text: string): void => void (output += text);
  const first = ada.run('git', push, collect);
  await cluster.until('the build prints', async () => output.includes('race[0] | compiling'));
  const second = bob.run('git', push, collect);
  await cluster.until('the second push waits', async () => output.includes('waiting for another push'));
  writeFileSync(gate, '');
  expect(await Promise.all([first, second])).toMatchObject([
    { isOk: true },
    { isOk: false, output: expect.stringContaining('(fetch first)') },
  ]);

  await ada.commit(site('race', 'echo linking'));
  expect((await ada.git(...push)).match(/\| (?:compiling|linking)/g)).toEqual(['| linking']);
});

test('an app that follows a repository takes a push only while it is paused', async () => {
  const clone = await cloneFor('followed');
  await clone.commit(site('followed'));
  await orion(['git', 'follow', 'followed', `${cluster.peerUrls()[0]}/none.git`], env);
  expect(await clone.refused(...push)).toContain('follows a repository');
  await orion(['git', 'pause', 'followed'], env);
  await clone.git(...push, '--dry-run');
});

test('the lock of a stalled push expires, and that push then records nothing', async () => {
  const times = { pollMs: 10, renewMs: 3_600_000, expiryMs: 50 };
  const options = { signal: new AbortController().signal, onWait: () => undefined, times };
  const stalled = await PushLock.acquire(client, 'stalled', options);
  const next = await PushLock.acquire(client, 'stalled', options);
  const deployed = { commit: 'a'.repeat(40), ref: 'refs/heads/main', hasPrograms: false };
  await expect(stalled.record(deployed)).rejects.toThrow('lost its lock');
  await next.release();
  await stalled.release();
  await expect(client.get('settings', 'git-push-stalled')).rejects.toMatchObject({ code: 'NOT_FOUND' });
});
