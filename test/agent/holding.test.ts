// A held replica is prepared, and starts only when the leader releases it. Preparations report their progress, and replicas their data.

import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { dataOf } from '../../agent/mounts/replica-data.ts';
import type { Runtime } from '../../agent/runtimes/runtime.ts';
import { ArchivePeer } from './archive-peer.ts';
import { agentFor, assigned, forever, gateway, impatient, script, temporaryDirectory } from './rig.ts';

async function building(build: string, timing = impatient) {
  const directory = temporaryDirectory();
  const [leader, peer] = await Promise.all([gateway(), ArchivePeer.open()]);
  const options = { peers: [leader.url, peer.url], timing };
  const agent = await agentFor(leader, options);
  const source = await peer.take({ file: '' });
  const replica = assigned(
    'new',
    script(forever, { path: '/', source, build, env: { DIRECTORY: directory } }),
  );
  const hasStarted = (): boolean => leader.statuses.some(({ pid }) => pid !== undefined);
  return {
    leader,
    agent,
    options,
    directory,
    replica,
    held: { ...replica, held: true as const },
    hasStarted,
  };
}

test('a held replica is built, and starts only after its release, also across a restart of the agent', async () => {
  const { leader, agent, options, replica, held, hasStarted } = await building('true');
  leader.desire(held);
  const { sequence } = await leader.status('new', { reason: 'WAITING', preparation: 'done' });
  await agent.stop();
  await agentFor(leader, { ...options, dataDir: agent.dataDir });
  await leader.status('new', (one) => one.sequence > sequence + 2 ** 20 && one.preparation === 'done');
  expect(hasStarted()).toBe(false);
  leader.desire(replica);
  expect(await leader.status('new', { state: 'running' })).not.toHaveProperty('preparation');
});

test('a held replica that is stopped never starts', async () => {
  const { leader, held, hasStarted } = await building('true');
  leader.desire(held);
  await leader.status('new', { preparation: 'done' });
  leader.desire({ ...held, desired: 'stopped' });
  await leader.status('new', { reason: 'STOPPED' });
  expect(hasStarted()).toBe(false);
});

test('a held replica whose build fails is not prepared', async () => {
  const { leader, held } = await building('exit 3');
  leader.desire(held);
  await leader.status('new', { reason: 'SOURCE_FAILED' });
  expect(leader.statuses.filter(({ preparation }) => preparation === 'done')).toEqual([]);
});

test('a build is progressing while it writes output, and not after it has gone silent', async () => {
  const build = 'until [ -e $DIRECTORY/silent ]; do echo compiling; sleep 0.05; done; sleep 1000';
  const { leader, directory, replica } = await building(build, { ...impatient, stallMs: 700 });
  leader.desire(replica);
  const { sequence } = await leader.status('new', { preparation: 'progressing' });
  writeFileSync(join(directory, 'silent'), '');
  const stalled = await leader.status(
    'new',
    (one) => one.sequence > sequence && one.preparation === undefined,
  );
  expect(stalled).toMatchObject({ reason: 'WAITING', message: 'it waits for its files' });
  leader.desire();
  await leader.status('new', { reason: 'STOPPED' });
});

test('directories, files and missing paths are data; sockets and devices are not', async () => {
  const directory = temporaryDirectory();
  const [file, missing, socket] = ['file', 'missing', 'control'].map((name) => join(directory, name));
  writeFileSync(file!, '');
  const server = createServer();
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(socket, resolve));
  const mounts = [directory, file!, missing!, socket!, '/dev/null'].map((source) => ({
    source,
    target: source,
  }));
  expect(dataOf(assigned('a', script('', { mounts })), {} as Runtime)).toEqual({
    mounts: [directory, file, missing],
    imageVolumes: [],
  });
});
