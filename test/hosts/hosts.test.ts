// Boxes: what a cut, a slow cable or a crash does to them, and a cluster on three of them that loses one.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import type { Node } from '../../src/model/objects.ts';
import { request } from '../e2e/http.ts';
import { projectRoot } from '../e2e/program.ts';
import { echoScript } from '../e2e/services.ts';
import { until } from '../e2e/until.ts';
import type { Box } from './box.ts';
import { startCluster } from './cluster.ts';
import { untilSurveyed } from './failover.ts';
import { canHost, Hosts } from './hosts.ts';
import { ask, copiesIn } from './replicas.ts';

const open: Hosts[] = [];
afterEach(async () => {
  for (const hosts of open.splice(0)) await hosts.close();
});

async function start(...names: string[]): Promise<Hosts> {
  const hosts = await Hosts.start(names);
  open.push(hosts);
  return hosts;
}

/** Starts a web server in the box that answers with its name. */
const serve = (box: Box): void => void box.run(process.execPath, ['-e', serverOf(box.name)]).catch(() => {});

const serverOf = (text: string): string =>
  `require('http').createServer((_, response) => response.end('${text}'.padEnd(100_000))).listen(80)`;

/** What `to` answers to a client in `from` within a short time, or `silent`. */
async function call(from: Box, to: Box): Promise<string> {
  try {
    const { body } = await request<string>(await from.reach(`http://${to.address}`), { timeoutMs: 2_000 });
    return body.trim();
  } catch {
    return 'silent';
  }
}

const untilAnswers = (from: Box, to: Box): Promise<unknown> =>
  until(`${to.name} answers ${from.name}`, async () => (await call(from, to)) === to.name);

test.skipIf(!canHost)('a cable is cut whole or between two boxes, and mended', async () => {
  const { boxes } = await start('a', 'b', 'c');
  const [a, b, c] = boxes as [Box, Box, Box];
  for (const box of boxes) serve(box);
  for (const box of boxes) await untilAnswers(a, box);

  a.cut();
  expect([await call(a, b), await call(b, a)]).toEqual(['silent', 'silent']);
  await untilAnswers(b, c);
  await untilAnswers(a, a);
  a.mend();
  await untilAnswers(b, a);

  a.cut(b);
  expect([await call(a, b), await call(b, a)]).toEqual(['silent', 'silent']);
  await untilAnswers(a, c);
  b.mend();
  await untilAnswers(a, b);
});

test.skipIf(!canHost)('a box that is cut towards another still hears it', async () => {
  const { boxes } = await start('a', 'b');
  const [a, b] = boxes as [Box, Box];
  const heard = new Map<Box, string>();
  for (const box of boxes) {
    const script = `require('dgram').createSocket('udp4').bind(53).once('message', (text) => {
      console.log(String(text));
      process.exit();
    })`;
    void box.run(process.execPath, ['-e', script]).then(({ stdout }) => heard.set(box, stdout.trim()));
  }
  const tell = (from: Box, to: Box): Promise<unknown> => {
    const script = `const socket = require('dgram').createSocket('udp4');
      socket.send('${from.name}', 53, '${to.address}', () => socket.close());`;
    return from.run(process.execPath, ['-e', script]);
  };
  a.cutTowards(b);
  await until('a hears b', async () => {
    await tell(a, b);
    await tell(b, a);
    return heard.get(a) === 'b';
  });
  expect(heard.get(b)).toBeUndefined();
  a.mend();
  await until('b hears a', async () => {
    await tell(a, b);
    return heard.get(b) === 'a';
  });
});

test.skipIf(!canHost)('a slow cable takes its time, until it is mended', async () => {
  const { boxes } = await start('a', 'b');
  const [a, b] = boxes as [Box, Box];
  serve(b);
  await untilAnswers(a, b);
  const timeOf = async (): Promise<number> => {
    const startMs = performance.now();
    await untilAnswers(a, b);
    return performance.now() - startMs;
  };
  b.slow({ kilobitsPerSecond: 1_000 });
  expect(await timeOf()).toBeGreaterThan(500); // 100 kB less what passes at once, at 125 kB/s
  b.mend();
  await untilAnswers(a, b);
});

test.skipIf(!canHost)('boxes end with the process that made them, even if it is killed', async () => {
  const built = (name: string): string => JSON.stringify(join(projectRoot, 'dist/test/hosts', name));
  const script = `
    const { Hosts } = await import(${built('hosts.js')});
    const hosts = await Hosts.start(['a']);
    const [box] = hosts.boxes;
    void box.run('sleep', ['600']);
    while (box.pids().length === 0) await new Promise(setImmediate);
    console.log(JSON.stringify({ folder: hosts.folder, pids: box.pids() }));`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [text] = (await once(child.stdout, 'data')) as [Buffer];
  const { directory, pids } = JSON.parse(text.toString()) as { directory: string; pids: number[] };
  expect(pids).toHaveLength(1);
  child.kill('SIGKILL');
  await until('its processes are gone', () => pids.every((pid) => !existsSync(`/proc/${pid}`)));
  await start(); // or another test that runs beside this one
  expect(existsSync(directory)).toBe(false);
});

test.skipIf(!canHost)('a probe finds a machine silent only while its cable is pulled', async () => {
  const [a, b] = (await start('a', 'b')).boxes as [Box, Box];
  const script = `import('${join(projectRoot, 'dist/src/platform/net/machine-probe.js')}')
    .then(({ probeMachine }) => probeMachine({ address: '${b.address}', port: 8060, attempts: 20 }))
    .then(console.log)`;
  expect((await a.run(process.execPath, ['-e', script])).stdout).toBe('responds\n');
  b.cut();
  expect((await a.run(process.execPath, ['-e', script])).stdout).toBe('silent\n');
});

test.skipIf(!canHost)('three boxes run a service, also while the leader is cut off', async () => {
  const hosts = await start('pi-1', 'pi-2', 'pi-3');
  const cluster = await startCluster(hosts);
  const nodes = await cluster.list<Node>('nodes');
  expect(nodes.map(({ status }) => status.address)).toEqual(hosts.boxes.map(({ address }) => address));

  const script = echoScript('a', '0.0.0.0');
  const manifest = cluster.manifest('web', [{ name: 'web', script, replicas: 3, ports: ['http'] }]);
  const leader = await cluster.leader();
  expect((await request(`${leader.api}/api/apply`, { method: 'POST', body: manifest })).status).toBe(202);
  const placed = await cluster.untilRuns('web', 3);
  expect(placed.map(({ spec }) => spec.node).toSorted()).toEqual(['pi-1', 'pi-2', 'pi-3']);
  const lost = hosts.box(leader.id);
  const [other, third] = hosts.boxes.filter((box) => box !== lost) as [Box, Box];
  for (const [index, replica] of placed.entries()) {
    const answer = await cluster.until('it answers', () => ask(hosts, other, replica));
    expect(JSON.parse(String(answer))).toMatchObject({ index: String(index) });
  }

  await untilSurveyed(cluster);
  lost.cut();
  await cluster.until('a write through another box succeeds', async () => {
    const url = `${cluster.peer(other.name).api}/api/settings/motd`;
    return (await request(url, { method: 'PUT', body: { data: 'still here' } })).status < 300;
  });
  const moved = await cluster.until('all replicas answer on the other boxes', async () => {
    const running = await cluster.running('web');
    if (running.length !== 3 || running.some(({ spec }) => spec.node === lost.name)) return undefined;
    for (const replica of running) await ask(hosts, third, replica);
    return running;
  });
  expect(moved.map(({ spec }) => spec.index)).toEqual([0, 1, 2]);
  // Nobody can tell the lost box that its replica was replaced.
  expect(copiesIn(lost)).toHaveLength(1);

  lost.mend();
  await cluster.ready();
  await cluster.until('each replica runs once', () => {
    const copies = hosts.boxes.flatMap(copiesIn).toSorted();
    if (copies.join(' ') === 'web-0 web-1 web-2') return true;
    throw new Error(copies.join(' '));
  });
  expect(copiesIn(lost)).toEqual([]);

  const { stdout } = await lost.orion('get', 'settings', '--peers', `http://${lost.address}:6060`);
  expect(stdout).toContain('motd');
});

test.skipIf(!canHost)('a box that crashed or was shut down starts its peer and its agent again', async () => {
  const hosts = await start('pi-1', 'pi-2', 'pi-3');
  const cluster = await startCluster(hosts);
  const [box] = hosts.boxes as [Box];
  for (const how of ['crash', 'shutDown'] as const) {
    await box[how]();
    expect(box.pids()).toEqual([]);
    expect(cluster.peer(box.name).running).toBe(false);
    box.boot();
    await cluster.ready();
  }
});
