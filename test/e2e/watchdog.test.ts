// Processes whose main thread really hangs, and processes that only look like it.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { findProxies } from '../../src/platform/process/proxy-processes.ts';
import { watchdogVariable } from '../../src/platform/process/watchdog.ts';
import { isPidAlive } from '../agent/rig.ts';
import { builtFile } from '../lib/built.ts';
import { Cluster } from './cluster.ts';
import { request } from './http.ts';
import { until } from './until.ts';

const deadlock = 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)';
const env = { [watchdogVariable]: '2' };

/** Runs `startup` and then `main` under a watchdog. It exits when its input ends. */
function watched({ startup = '', main = '' }) {
  const source = `import { withWatchdog } from '${pathToFileURL(builtFile('src/platform/process/watchdog.ts')).href}';
    await withWatchdog('test', async () => { console.log('begun'); ${startup} });
    process.stdin.resume(); ${main}`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', source], {
    env: { ...process.env, ...env },
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  // The log ends when the watchdog has exited, too.
  const end = Promise.all([once(child, 'exit'), text(child.stderr)]);
  return {
    child,
    begun: once(child.stdout, 'data'),
    end: end.then(([[code, signal], log]) => ({ code, signal, log })),
  };
}

test('a deadlock and an endless loop are killed; a pause and a long startup are not', async () => {
  const paused = watched({});
  const starting = watched({ startup: `while (process.cpuUsage().user < 4e6);` });
  await paused.begun;
  paused.child.kill('SIGSTOP');
  // These three are also the clock: the pause lasts for more than twice the limit.
  for (const hung of [[{ startup: deadlock }, { main: deadlock }], [{ main: 'for (;;);' }]]) {
    for (const { signal, log } of await Promise.all(hung.map((how) => watched(how).end))) {
      expect(signal).toBe('SIGKILL');
      expect(JSON.parse(log)).toMatchObject({
        name: 'test',
        msg: expect.stringContaining('has hung for 2 s'),
      });
    }
  }
  paused.child.kill('SIGCONT');
  for (const { child, end } of [paused, starting]) {
    child.stdin.end();
    expect(await end).toEqual({ code: 0, signal: null, log: '' });
  }
});

test('a hung peer and a hung agent are killed, and the agent replaces a hung proxy', async () => {
  const cluster = await Cluster.create({ peers: 1 });
  onTestFinished(() => cluster.stop());
  const agent = present(cluster.agents[0], 'it has an agent');
  const programs = [...cluster.peers, agent];
  const preload = encodeURIComponent(`process.on('SIGURG', () => ${deadlock})`).replaceAll("'", '%27');
  for (const program of programs)
    program.env = { [watchdogVariable]: '5', NODE_OPTIONS: `--import=data:text/javascript,${preload}` };
  await cluster.startAll();
  await cluster.atHighestLevel();
  const body = cluster.manifest('shop', [
    { name: 'web', script: 'setInterval(() => {}, 1000)', ports: ['http'] },
  ]);
  await request(`${(await cluster.leader()).api}/api/apply`, { method: 'POST', body });
  const proxy = () => findProxies().find(({ parentPid }) => parentPid === agent.pid)?.pid;
  const first = await cluster.until('a proxy runs', proxy);

  // The proxy reads this file on its main thread, and a pipe without data blocks it.
  const file = join(agent.dataDir, 'credentials.json');
  execFileSync('mkfifo', [file]);
  const writer = await open(file, 'w');
  onTestFinished(() => writer.close());
  rmSync(file);
  await until('the proxy was killed', () => !isPidAlive(first));
  await cluster.until('another proxy runs', proxy);

  for (const { pid } of programs) process.kill(pid, 'SIGURG');
  for (const program of programs) {
    expect(await program.exited).toBe('SIGKILL');
    expect(program.log()).toContain('the main thread has hung');
  }
});
