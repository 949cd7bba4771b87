// Health checks in a real cluster: who is ready, what is started again, and what outlives an agent.

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Assignment, Event, Service } from '../../src/model/objects.ts';
import { Cluster } from './cluster.ts';
import { request } from './http.ts';

/** `/NAME` answers 200 while the file NAME exists, and 503 without; it hangs while the file `hang` exists. */
const script = `
import { existsSync } from 'node:fs';
import http from 'node:http';
http.createServer(({ url }, response) => {
  if (!existsSync('hang')) response.writeHead(existsSync(url.slice(1)) ? 200 : 503).end();
}).listen(Number(process.env.PORT), '127.0.0.1');
`;

test('checks decide who is ready and what is started again, and go on after a restart of the agent', async () => {
  const cluster = await Cluster.start({ peers: 3, agents: 1 });
  onTestFinished(() => cluster.stop());
  const often = { everySeconds: 0.2, timeoutSeconds: 0.5 };
  const health = {
    ready: { http: '/ready', ...often },
    live: { http: '/live', ...often },
    startSeconds: 3_600,
  };
  const body = cluster.manifest('web', [
    { name: 'web', script, ports: ['http'], health },
    { name: 'stuck', script, ports: ['http'], health },
  ]);
  const file = (service: string, name: string): string => join(cluster.directory, 'services', service, name);
  writeFileSync(file('stuck', 'hang'), '');
  await cluster.until('the manifest is applied, at the level that it needs', async () => {
    const answer = await request(`${(await cluster.leader()).api}/api/apply`, { method: 'POST', body });
    if (answer.status === 202) return true;
    throw new Error(JSON.stringify(answer.body));
  });
  const replicaOf = async (
    service: string,
    what: string,
    matches: (status: Assignment['status']) => boolean,
  ): Promise<Assignment['status']> =>
    cluster.until(`${service} ${what}`, async () => {
      const all = await cluster.list<Assignment>('assignments');
      const status = all.find(({ spec }) => spec.service === service)?.status;
      if (status !== undefined && matches(status)) return status;
      throw new Error(JSON.stringify(status));
    });

  const started = await replicaOf('web', 'runs', ({ state }) => state === 'running');
  expect(started.ready).toBe(false);
  const { body: service } = await cluster.get<Service>('/api/services/web');
  expect(service.status).toMatchObject({ running: 1, ready: 0 });

  for (const name of ['ready', 'live']) writeFileSync(file('web', name), '');
  const ready = await replicaOf('web', 'is ready', (status) => status.ready === true);
  expect(ready).toMatchObject({ pid: started.pid, readySince: expect.any(String) });
  await cluster.untilRuns('web', 1);

  // The other service hangs all the while, and delays nothing.
  const stuck = await replicaOf('stuck', 'says why', ({ message = '' }) =>
    message.includes('gave no answer within 0.5 s'),
  );
  expect(stuck.ready).toBe(false);

  const agent = cluster.agents[0]!;
  await agent.kill();
  agent.start();
  await cluster.ready();
  const kept = await replicaOf('web', 'is reported again', ({ sequence }) => sequence > ready.sequence);
  expect(kept).toMatchObject({ pid: ready.pid, ready: true, readySince: ready.readySince });

  rmSync(file('web', 'ready'));
  const unready = await replicaOf('web', 'is not ready', (status) => status.ready === false);
  expect(unready).toMatchObject({
    pid: ready.pid,
    state: 'running',
    reason: 'NOT_READY',
    message: expect.stringMatching(/^GET \/ready .* 503 three times$/),
  });

  rmSync(file('web', 'live'));
  const again = await replicaOf('web', 'was started again', ({ restarts }) => restarts === 1);
  expect(again.pid).not.toBe(ready.pid);
  await cluster.until('an event tells why', async () => {
    const events = await cluster.list<Event>('events');
    const { message = '' } = events.find(({ spec }) => spec.reason === 'Unhealthy')?.spec ?? {};
    return /^replica 0 of web .*node-1.*GET \/live .* 503/.test(message);
  });
});
