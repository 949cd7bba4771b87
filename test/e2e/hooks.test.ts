// Hooks of a service in a real cluster, while the leader and an agent are killed.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Event } from '../../src/model/objects.ts';
import { Cluster } from './cluster.ts';
import { Shell } from './shell.ts';

const server = `
import http from 'node:http';
if (process.env.VERSION === 'bad') throw new Error('no such table');
http.createServer((request, response) => response.end()).listen(Number(process.env.PORT), '127.0.0.1');
`;

test('hooks run once for each rollout, though a leader and an agent are killed meanwhile', async () => {
  const cluster = await Cluster.start({ peers: 3, agents: 2 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const shell = new Shell(cluster);
  const told = join(cluster.directory, 'told');
  const tell = (text: string): string => `sh -c 'echo "${text}" >> ${told}'`;
  const apply = (version: string): ReturnType<Shell['run']> => {
    const file = join(cluster.directory, 'shop.json');
    const env = { VERSION: version };
    const more = {
      health: { ready: { http: '/', everySeconds: 0.2 } },
      rollout: { healthySeconds: 0, deadlineSeconds: 60 },
      hooks: {
        beforeStart: tell('start $VERSION $ORION_REPLICA_INDEX'),
        afterDeploy: [tell('deployed $VERSION'), { command: 'sleep 2' }],
        onFailure: tell('failed $ORION_REVISION: $ORION_REASON'),
      },
    };
    const service = { name: 'web', script: server, replicas: 2, ports: ['http'], env, more };
    writeFileSync(file, JSON.stringify(cluster.manifest('shop', [service])));
    return shell.run('apply', '-f', file, '--wait');
  };
  const lines = (start: string): readonly string[] =>
    (existsSync(told) ? readFileSync(told, 'utf8') : '').split('\n').filter((line) => line.startsWith(start));
  const eventOf = (reason: string, start: string): Promise<Event> =>
    cluster.until(`the event ${reason}: ${start}`, async () => {
      const events = await cluster.list<Event>('events');
      const found = events.find(({ spec }) => spec.reason === reason && spec.message.startsWith(start));
      if (found === undefined) throw new Error(JSON.stringify(events.map(({ spec }) => spec.message)));
      return found;
    });

  expect((await apply('one')).exitCode).toBe(0);
  await cluster.until('the first hook runs', () => lines('deployed').length === 1);
  await (await cluster.leader()).kill();
  const passed = await eventOf('HookPassed', 'afterDeploy of revision 1');
  expect(passed.spec.message).toMatch(/sh .*code 0; sleep .*code 0$/);
  expect(lines('start one').toSorted()).toEqual(['start one 0', 'start one 1']);

  expect((await apply('two')).exitCode).toBe(0);
  await cluster.until('the second hook runs', () => lines('deployed').length === 2);
  for (const agent of cluster.agents) {
    await agent.kill();
    agent.start();
  }
  await eventOf('HookUnknown', 'afterDeploy of revision 2');

  expect((await apply('bad')).exitCode).toBe(1);
  await eventOf('HookPassed', 'onFailure of revision 3');
  expect(lines('deployed')).toEqual(['deployed one', 'deployed two']);
  expect(lines('failed')).toHaveLength(1);
  expect(lines('failed')[0]).toMatch(/^failed 3: replica \d failed on /);
  expect(readFileSync(told, 'utf8')).toContain('no such table');
});
