// Files that the cluster distributes: an agent against a peer that has archives.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { placed } from '../../agent/sources/versions.ts';
import type { Workload } from '../../src/model/objects.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { canMountTmpfs, mountTmpfs, roomAt } from '../e2e/mounts.ts';
import { until } from '../e2e/until.ts';
import { ArchivePeer } from './archive-peer.ts';
import {
  agentFor,
  agentProcess,
  assigned,
  forever,
  gateway,
  impatient,
  isPidAlive,
  script,
  temporaryDirectory,
} from './rig.ts';

/** Runs `main.js` of its files. */
function program(workload: Partial<Workload>): Workload {
  const { command: _command, ...rest } = script('');
  return { ...rest, path: '/', runtime: 'node', entry: 'main.js', ...workload };
}

const logOf = (dataDir: string, assignmentId: string): string =>
  readFileSync(join(dataDir, 'logs', `${assignmentId}.log`), 'utf8');

const versionsIn = (dataDir: string): readonly string[] =>
  readdirSync(join(dataDir, 'sources')).filter((name) => /^[0-9a-f]{32}$/.test(name));

async function rig() {
  const [leader, peer] = await Promise.all([gateway(), ArchivePeer.open()]);
  const agent = await agentFor(leader, { peers: [leader.url, peer.url], timing: impatient });
  return { leader, peer, agent };
}

test('files are fetched from where a peer broke off, and built once for all replicas of a version', async () => {
  const { leader, peer, agent } = await rig();
  const source = await peer.take({
    'main.js': `console.log(require('./made'));${forever}`,
    'more/a': 'a'.repeat(1e5),
  });
  let breakOff: (() => void) | undefined;
  peer.answer = (response, content) => {
    peer.answer = (again, rest) => void again.end(rest);
    response.write(content.subarray(0, 70_000));
    breakOff = () => void response.destroy();
  };
  const build = 'echo building $NAME; echo "module.exports = \'$NAME\'" >> made.js';
  const workload = program({ source, build, env: { NAME: 'first' } });
  leader.desire(assigned('a', workload), assigned('b', workload, 1));
  const sources = join(agent.dataDir, 'sources');
  await until('the first part is stored', () =>
    readdirSync(sources).some((name) => statSync(join(sources, name)).size === 70_000),
  );
  breakOff?.();
  for (const id of ['a', 'b']) await leader.status(id, { state: 'running' });
  expect(peer.asked).toEqual([0, 70_000]);
  for (const id of ['a', 'b'])
    await until('it ran', () => logOf(agent.dataDir, id).split('\n').includes('first'));
  const outputs = ['a', 'b'].filter((id) => logOf(agent.dataDir, id).includes('building first'));
  expect(outputs).toHaveLength(1);
  expect(versionsIn(agent.dataDir)).toHaveLength(1);
});

test('a build is shared only by replicas with the same variables, and runs at low priority', async () => {
  const { leader, peer, agent } = await rig();
  const source = await peer.take({
    'main.js': `console.log(require('fs').readFileSync('made', 'utf8'));${forever}`,
  });
  const build = 'echo "made $ORION_SERVICE_NAME $API [$ORION_REPLICA_INDEX] $(nice)" > made';
  const site = (id: string, service: string, API: string, index = 0): Assigned => ({
    ...assigned(id, program({ source, build, env: { API }, level: 3 }), index),
    service,
  });
  const replicas = [
    site('a', 'web', 'one'),
    site('b', 'web', 'one', 1),
    site('c', 'web', 'two', 2),
    site('d', 'shop', 'one'),
  ];
  leader.desire(...replicas);
  const made = replicas.map(({ assignmentId }) =>
    until('it ran', () => /^made (.*) (\d+)$/m.exec(logOf(agent.dataDir, assignmentId)) ?? undefined),
  );
  const lines = await Promise.all(made);
  expect(lines.map(([, text]) => text)).toEqual(['web one []', 'web one []', 'web two []', 'shop one []']);
  for (const [, , niceness] of lines) expect(Number(niceness)).toBeGreaterThanOrEqual(10);
  expect(versionsIn(agent.dataDir)).toHaveLength(3);
});

const pathOf = (workload: Partial<Workload>, rest: Partial<Assigned> = {}): string =>
  placed('/agent', {
    ...assigned(
      'a',
      program({ source: { digest: `sha256:${'0'.repeat(64)}`, bytes: 1 }, build: 'make', ...workload }),
    ),
    ...rest,
  }).workload.path;

test('a revision from before level 3 keeps the directory that released agents gave it', () => {
  expect(pathOf({ env: { API: 'one' } })).toBe('/agent/sources/cc692a36f8520a77f00682eea4ffd44d/');
});

test('the key of a build leaves out secrets, the order of variables, and what differs between runs of a job', () => {
  const path = pathOf({ level: 3, env: { A: '1', B: '2' } });
  expect(pathOf({ level: 3, env: { B: '2', A: '1', ORION_RUN_NAME: 'job-7' } }, { fence: 9 })).toBe(path);
  const usedSecrets = { env: { TOKEN: [{ secret: 't' }] }, files: [], versions: {}, bytes: 0 };
  expect(pathOf({ level: 3, env: { A: '1', B: '2', TOKEN: '${secrets.t}' }, usedSecrets })).toBe(path);
  expect(pathOf({ level: 3, env: { A: '1', B: '2' } }, { urls: { api: 'http://127.0.0.2:1' } })).not.toBe(
    path,
  );
});

test('an earlier version starts again without a build, also while no peer has it', async () => {
  const { leader, peer, agent } = await rig();
  const [one, two] = [await peer.take({ 'main.js': forever }), await peer.take({ 'main.js': `${forever};` })];
  const build = 'date +%N > built';
  leader.desire(assigned('one', program({ source: one, build })));
  await leader.status('one', { state: 'running' });
  leader.desire(assigned('two', program({ source: two, build })));
  await leader.status('two', { state: 'running' });
  peer.close();
  leader.desire();
  await leader.status('two', { reason: 'STOPPED' });
  leader.desire(assigned('again', program({ source: one, build })));
  await leader.status('again', { state: 'running' });
  expect(logOf(agent.dataDir, 'again')).toBe('');
  expect(versionsIn(agent.dataDir)).toHaveLength(2);
});

test('a failed build is told with its last lines, and leaves nothing', async () => {
  const { leader, peer, agent } = await rig();
  const source = await peer.take({ 'main.js': forever });
  leader.desire(assigned('a', program({ source, build: 'echo no compiler here >&2; exit 3' })));
  const { message } = await leader.status('a', { state: 'failed', reason: 'SOURCE_FAILED' });
  expect(message).toBe('the build exited with code 3; it wrote last:\nno compiler here');
  expect(versionsIn(agent.dataDir)).toEqual([]);
});

test('a build ends with everything that it started once no replica waits for it', async () => {
  const { leader, peer, agent } = await rig();
  const source = await peer.take({ 'main.js': forever });
  const pidFile = join(temporaryDirectory(), 'pid');
  const build = `setsid sh -c 'echo $$ > ${pidFile}; sleep 1000' & sleep 1000`;
  leader.desire(assigned('a', program({ source, build })));
  const pid = await until(
    'the build runs',
    () => existsSync(pidFile) && Number(readFileSync(pidFile, 'utf8')),
  );
  await leader.status('a', { state: 'starting', reason: 'WAITING', message: 'it waits for its files' });
  leader.desire();
  await until('it is gone', () => !isPidAlive(pid));
  await until('its files are gone', () => versionsIn(agent.dataDir).length === 0);
});

test('of a build whose agent was killed nothing is left, and the next agent begins it anew', async () => {
  const [leader, peer] = await Promise.all([gateway(), ArchivePeer.open()]);
  const dataDir = temporaryDirectory();
  const source = await peer.take({ 'main.js': forever });
  const pids = join(temporaryDirectory(), 'pids');
  const build = `ls > seen; echo $$ >> ${pids}; [ $(wc -l < ${pids}) = 2 ] || sleep 1000`;
  leader.desire(assigned('a', program({ source, build })));
  const agent = agentProcess(leader, dataDir, [peer.url]);
  const pid = await until(
    'the build runs',
    () => existsSync(pids) && (Number(readFileSync(pids, 'utf8')) || undefined),
  );
  await agent.kill();
  expect(isPidAlive(pid)).toBe(true);
  await agentFor(leader, { dataDir, peers: [leader.url, peer.url] });
  await leader.status('a', { state: 'running' });
  expect(isPidAlive(pid)).toBe(false);
  const [version = ''] = versionsIn(dataDir);
  expect(readFileSync(join(dataDir, 'sources', version, 'seen'), 'utf8')).toBe('main.js\nseen\n');
});

test.skipIf(!canMountTmpfs)('a build that fills the disk is ended, and hurts nothing that runs', async () => {
  const [leader, peer] = await Promise.all([gateway(), ArchivePeer.open()]);
  const dataDir = join(temporaryDirectory(), 'agent');
  const unmount = mountTmpfs(dataDir, 32);
  onTestFinished(unmount);
  await agentFor(leader, { dataDir, peers: [leader.url, peer.url] });
  const runs = assigned('a', program({ source: await peer.take({ 'main.js': forever }) }));
  leader.desire(runs);
  const { pid = 0 } = await leader.status('a', { state: 'running' });
  const source = await peer.take({ 'main.js': `${forever};` });
  const fills = 'while :; do head -c 1000000 /dev/zero >> large; sleep 0.01; done';
  const tooLarge = { ...source, bytes: 40_000_000 };
  leader.desire(
    runs,
    assigned('b', program({ source, build: fills })),
    assigned('c', program({ source: tooLarge, build: 'true' })),
  );
  for (const id of ['b', 'c']) {
    const { message } = await leader.status(id, { state: 'failed', reason: 'SOURCE_FAILED' });
    expect(message).toContain('there is no room for them');
  }
  leader.desire(runs);
  await until('there is room again', () => roomAt(dataDir) > 20_000_000);
  expect(isPidAlive(pid)).toBe(true);
});

test('an archive that is not what its digest says is not unpacked', async () => {
  const { leader, peer, agent } = await rig();
  const source = await peer.take({ 'main.js': forever });
  peer.answer = (response, content) => void response.end(Buffer.alloc(content.length, 'x'));
  leader.desire(assigned('a', program({ source })));
  const { message } = await leader.status('a', { state: 'failed', reason: 'SOURCE_FAILED' });
  expect(message).toContain('does not match its digest');
  expect(versionsIn(agent.dataDir)).toEqual([]);
});
