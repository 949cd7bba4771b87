import { encode } from 'dns-packet';
import { expect, onTestFinished, test } from 'vitest';
import { Forwarder } from '../../../src/proxy/dns/forwarder.ts';
import { nameLimits } from '../../../src/proxy/dns/limits.ts';
import { readQuery } from '../../../src/proxy/dns/messages.ts';
import { startUpstream } from './upstream-server.ts';

test('clients that wait are bounded, also when all ask the same', async () => {
  const upstream = await startUpstream(() => undefined);
  onTestFinished(upstream.close);
  const query = readQuery(encode({ type: 'query', id: 7, questions: [{ type: 'A', name: 'example.org' }] }));
  if (!('question' in query)) throw new Error('it has a question');
  const forwarder = new Forwarder({ servers: () => [upstream.address], nowMs: () => 0 });
  const waiting = Array.from({ length: nameLimits.waitingMax }, () => forwarder.ask(query));
  expect(await forwarder.ask(query)).toBeUndefined();
  await expect.poll(() => upstream.asked.length).toBe(1);
  const [asked] = upstream.asked;
  asked?.send({ ...asked.query, type: 'response' });
  expect((await Promise.all(waiting)).filter((answer) => answer === undefined)).toEqual([]);
});
