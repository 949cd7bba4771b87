// Queues through the HTTP API, the client library and the command line.

import { expect, test, vi } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { QueueClient } from '../../src/client/queue.ts';
import { Batcher } from '../../src/features/queues/batcher.ts';
import { queueLimits } from '../../src/features/queues/limits.ts';
import { LongPolls } from '../../src/features/queues/long-polls.ts';
import type { Delivery } from '../../src/features/queues/schema.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { OrionError } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { orion } from '../cli/terminal.ts';
import { until } from '../e2e/until.ts';
import { ManualClock } from '../transport/manual-clock.ts';
import { Rig } from './rig.ts';

const queue = '/api/queues/{name}';
const push = `post ${queue}/messages`;
const next = `get ${queue}/next`;
const ack = `delete ${queue}/messages/{id}`;
const release = `post ${queue}/messages/{id}/release`;
const extend = `post ${queue}/messages/{id}/extend`;

const clientOf = ({ url }: Rig): QueueClient =>
  new OrionClient({ peers: [url], timeoutMs: 60_000, deadlineMs: 60_000 }).queue('mail');
const pollsOf = ({ controlPlane }: Rig): LongPolls =>
  new LongPolls(controlPlane, controlPlane.view, new Batcher(controlPlane, systemClock), systemClock);
const poll = { queue: 'mail', hideSeconds: 30, waitMs: 600_000 };

test('messages come back unchanged, by priority and then by age, and stay out of the audit', async () => {
  const rig = await Rig.start();
  await rig.ask(push, '201', { body: { data: null, priority: -1 } });
  await rig.ask(`post ${queue}/batch`, '201', {
    body: { messages: [{ data: '{"a": 1}' }, { data: { b: ['🦊'] } }, { data: '', priority: 7 }] },
  });
  expect(await rig.ask('get /api/queues', '200')).toEqual({
    items: [{ name: 'mail', ready: 4, hidden: 0, delayed: 0, dead: 0 }],
  });
  expect(await rig.ask(`get ${queue}/messages`, '200', { query: 'offset=1&limit=1' })).toMatchObject({
    items: [{ data: '{"a": 1}' }],
    remaining: 2,
  });
  for (const expected of ['', '{"a": 1}', { b: ['🦊'] }, null]) {
    const { id, data } = await rig.ask<Delivery>(next, '200');
    expect(data).toEqual(expected);
    await rig.ask(ack, '204', { path: { id } });
    await rig.ask(ack, '404 NOT_FOUND', { path: { id } });
  }
  expect(await rig.ask('get /api/queues', '200')).toEqual({ items: [] });
  expect(rig.lab.state.operationCountBefore(Infinity)).toBe(0);
});

test.each([1, -1])(
  'a visibility timeout outlasts a clock jump of %i year and a change of leader',
  async (years) => {
    const rig = await Rig.start();
    rig.timers.stop();
    await rig.ask(push, '201', { body: { data: 'a' } });
    await rig.ask(next, '200', { query: 'hideSeconds=10' });
    await rig.pass(6_000);
    rig.lab.time += years * 365 * 86_400_000;
    rig.lab.noop();
    rig.timers.start(rig.lab.term);
    await rig.pass(3_999);
    await rig.ask(next, '204');
    await rig.pass(1);
    expect(await rig.ask(next, '200')).toMatchObject({
      attempts: 2,
      reason: 'the visibility timeout expired',
    });
  },
);

test('only the current consumer extends or releases a message, and the last failure makes a dead letter', async () => {
  const rig = await Rig.start();
  const path = await rig.ask<{ id: string }>(push, '201', { body: { data: 'a', retries: 1 } });
  const { receipt } = await rig.ask<Delivery>(next, '200');
  await rig.ask(extend, '204', { path, body: { receipt, hideSeconds: 100 } });
  await rig.pass(99_000);
  await rig.ask(release, '204', { path, body: { receipt, delaySeconds: 5 } });
  await rig.ask(next, '204');
  await rig.pass(5_000);
  const second = await rig.ask<Delivery>(next, '200');
  for (const late of [extend, release]) await rig.ask(late, '409 CONFLICT', { path, body: { receipt } });
  await rig.ask(`post ${queue}/requeue`, '404 NOT_FOUND', { body: path });
  await rig.ask(release, '204', { path, body: { receipt: second.receipt, reason: 'no server' } });
  expect(await rig.ask(`get ${queue}/dead`, '200')).toMatchObject({
    items: [{ data: 'a', attempts: 2, reason: 'no server' }],
  });
  await rig.ask(next, '204');
  expect(await rig.ask(`post ${queue}/requeue`, '200')).toEqual({ count: 1 });
  expect(await rig.ask(next, '200')).toMatchObject({ attempts: 1 });
});

test('a purge takes several audited entries, and one that breaks off says how far it got', async () => {
  const rig = await Rig.start();
  const messages = Array.from({ length: 400 }, (_, data) => ({ data, retries: 0 }));
  for (let i = 0; i < 3; i += 1) await clientOf(rig).pushBatch(messages);
  await rig.ask(next, '200');
  await rig.pass(30_000);
  expect(await rig.ask(`delete ${queue}/dead`, '200')).toEqual({ count: 1 });
  vi.spyOn(rig, 'beforeCommit')
    .mockResolvedValueOnce(undefined)
    .mockRejectedValueOnce(new OrionError('NO_LEADER', ''));
  expect(await rig.ask(`delete ${queue}`, '504 OUTCOME_UNKNOWN')).toMatchObject({
    detail: expect.stringContaining('500 of 1199'),
  });
  expect(await rig.ask(`delete ${queue}`, '200')).toEqual({ count: 699 });
  expect(await rig.ask(`get ${queue}`, '200')).toMatchObject({ ready: 0 });
  expect(rig.lab.state.operationCountBefore(Infinity)).toBe(4);
});

test('a push with the same key adds one message, even after that message was deleted', async () => {
  const rig = await Rig.start();
  const ask = { body: { data: 'a' }, headers: { 'idempotency-key': 'k' } };
  const path = await rig.ask<{ id: string }>(push, '201', ask);
  const repeat = async (): Promise<void> => {
    expect(await rig.ask(push, '201', ask)).toEqual(path);
    await rig.ask(push, '422 IDEMPOTENCY_MISMATCH', { ...ask, body: { data: 'b' } });
  };
  await repeat();
  expect(rig.lab.state.queues.counts('mail').ready).toBe(1);
  await rig.ask(ack, '204', { path });
  await repeat();
  expect(await rig.ask('get /api/queues', '200')).toEqual({ items: [] });
});

test('bad requests, HEAD and foreign pages write nothing', async () => {
  const rig = await Rig.start();
  await rig.ask(push, '201', { body: { data: 'a' } });
  const { index } = rig;
  for (const body of [{}, [], { data: 1, priority: 0.5 }, { data: 1, retries: -1 }, { data: 1, prio: 1 }]) {
    await rig.ask(push, '422 INVALID', { body });
  }
  await rig.ask(push, '422 INVALID', { body: { data: 1 }, path: { name: 'a/b' } });
  await rig.ask(`post ${queue}/batch`, '422 INVALID', { body: { messages: [{ data: 1 }, {}] } });
  await rig.ask(push, '413 TOO_LARGE', { body: { data: 'x'.repeat(queueLimits.messageBytesMax) } });
  const headers = { 'content-type': 'application/json' };
  for (const data of ['1e999', '{"id": 12345678901234567890}', `${'['.repeat(7_000)}${']'.repeat(7_000)}`]) {
    await rig.ask(push, '422 INVALID', { headers, body: `{"data": ${data}}` });
  }
  for (const query of ['waitSeconds=61', 'hideSeconds=0', 'wait=1'])
    await rig.ask(next, '400 MALFORMED', { query });
  await rig.ask(next, '403 FORBIDDEN', { headers: { 'sec-fetch-site': 'cross-site' } });
  await rig.api.app.inject({ method: 'HEAD', url: '/api/queues/mail/next' });
  expect(rig.index).toBe(index);
});

test('waiting writes nothing, and of two peers that race for a message the loser waits for the next', async () => {
  const rig = await Rig.start();
  const { index } = rig;
  const { signal } = new AbortController();
  const waiting = [pollsOf(rig), pollsOf(rig)].map((polls) => polls.next({ ...poll, signal }));
  await rig.ask(next, '204');
  await rig.pass(3_600_000);
  expect(rig.index).toBe(index);
  await rig.ask(push, '201', { body: { data: 1 } });
  await Promise.race(waiting);
  await rig.ask(push, '201', { body: { data: 2 } });
  expect((await Promise.all(waiting)).map((row) => row?.json)).toEqual(['1', '2']);
  expect(rig.listeners.size).toBe(0);
});

test('a consumer that disconnects during its take costs the message no attempt', async () => {
  const rig = await Rig.start();
  await rig.ask(push, '201', { body: { data: 1, retries: 0 } });
  const gone = new AbortController();
  rig.beforeCommit = async () => gone.abort();
  expect(await pollsOf(rig).next({ ...poll, signal: gone.signal })).toBeUndefined();
  expect(await rig.ask(next, '200')).toMatchObject({ attempts: 1 });
});

test('a peer that is cut off or stops does not claim that the queue is empty', async () => {
  const rig = await Rig.start();
  vi.spyOn(rig.controlPlane, 'readBarrier').mockRejectedValueOnce(new OrionError('NO_QUORUM', ''));
  await rig.ask(next, '503 NO_QUORUM');
  const waiting = rig.ask(next, '503 NO_LEADER', { query: 'waitSeconds=60' });
  await until('the consumer waits', () => rig.listeners.size > 0);
  await Promise.all([rig.api.drain(), waiting]);
});

test('concurrent steps share an entry, and those without room or time are refused', async () => {
  const rig = await Rig.start();
  const { index } = rig;
  const clock = new ManualClock();
  const batcher = new Batcher(rig.controlPlane, clock);
  const submit = (): Promise<unknown> => batcher.submit({ kind: 'delete', queue: 'mail', id: 'a' });
  const all = Promise.allSettled(Array.from({ length: queueLimits.waitingStepsMax }, submit));
  await expect(submit()).rejects.toMatchObject({ code: 'BUSY' });
  clock.advance(0);
  clock.advance(limits.requestMs);
  expect((await all).filter(({ status }) => status === 'fulfilled')).toHaveLength(
    queueLimits.batchMessagesMax,
  );
  expect(rig.index).toBe(index + 1);
});

test('consume keeps a slow message hidden, deletes it when done, and delays one whose handler throws', async () => {
  const rig = await Rig.start();
  const mail = clientOf(rig);
  await mail.pushBatch([{ data: 'bad' }, { data: 'slow' }]);
  const stop = new AbortController();
  const handler = async ({ id, data }: Delivery): Promise<void> => {
    if (data === 'bad') throw new Error('no such address'.padEnd(limits.bodyBytesMax));
    const row = (): unknown => rig.lab.state.queues.get({ queue: 'mail', id });
    const taken = row();
    await until('its timer restarts', () => row() !== taken);
    stop.abort();
  };
  await mail.consume(handler, { concurrency: 2, hideSeconds: 1, signal: stop.signal });
  expect((await mail.peek()).items).toMatchObject([
    { data: 'bad', state: 'delayed', reason: 'no such address'.padEnd(queueLimits.reasonCharsMax) },
  ]);
  await expect(mail.consume(handler, { hideSeconds: 0 })).rejects.toMatchObject({ code: 'MALFORMED' });
});

test('the command line pushes, lists, takes, requeues and purges', async () => {
  const rig = await Rig.start();
  const run = (line: string, input = ''): ReturnType<typeof orion> =>
    orion(['queue', ...line.split(' '), '--peers', rig.url], {}, {}, { input });
  await run('push mail --lines -f -', 'a\r\n\nb\n');
  const id = (await run('push mail urgent --priority 5 --retries 0')).stdout.trim();
  expect((await run('next mail')).stdout).toBe(`${id}\nurgent\n`);
  await rig.pass(30_000);
  expect((await run('ls')).stdout).toMatch(/mail +2 +0 +0 +1\n/);
  expect((await run('dead mail')).stdout).toMatch(/1\/1 .* timeout expired +urgent\n/);
  expect((await run('requeue mail')).stdout).toBe('queue/mail: 1 message requeued\n');
  expect((await run(`ack mail ${id}`)).exitCode).toBe(0);
  expect((await run('push mail --lines -f -', `c\n${'x'.repeat(70_000)}`)).stderr).toContain('line 2 has');
  for (const [line, problem] of [
    ['push mail a --delay 13h', '--delay is from 0 to 43200 seconds, not 46800'],
    ['push mail a --priority 1000001', '--priority is from -1000000 to 1000000, not 1000001'],
    ['next mail --hide 0', '--hide is from 1 to 43200 seconds, not 0'],
    ['peek mail --limit 1001', '--limit is from 1 to 1000, not 1001'],
  ] as const) {
    expect((await run(line)).stderr).toContain(problem);
  }
  expect((await run('purge mail')).stderr).toContain('--yes');
  expect((await run('purge mail --yes')).stdout).toBe('queue/mail: 2 messages deleted\n');
});
