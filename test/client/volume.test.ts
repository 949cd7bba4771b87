// How the client waits for the work on a volume.

import { afterEach, expect, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { Volume } from '../../src/model/objects.ts';
import { volume } from '../cli/objects.ts';
import { like } from '../wording.ts';
import {
  answers,
  type Behaviour,
  failure,
  type FakePeer,
  fakePeer,
  problem,
  stopFakePeers,
} from './fake-peer.ts';

afterEach(stopFakePeers);

const time = '2026-01-01T00:00:00.000Z';
const reading = (status: Partial<Volume['status']>): Behaviour => answers(200, volume('db', status));
const copying = reading({ tasks: [{ id: 'mine', kind: 'copy', node: 'pi-1', since: time }] });
const copied = reading({ results: [{ id: 'mine', kind: 'copy', time }] });

/** Accepts the work, and responds to the polls in turn. The last response repeats. */
async function cluster(...polls: Behaviour[]): Promise<{ client: OrionClient; peer: FakePeer }> {
  const peer = await fakePeer((seen, response) => {
    if (seen.method === 'POST') return answers(202, { id: 'mine' })(seen, response);
    (polls.length > 1 ? polls.shift() : polls[0])?.(seen, response);
  });
  return { client: new OrionClient({ peers: [peer.url] }), peer };
}

test('a wait reports progress until the volume has its result, and sends the request once', async () => {
  const { client, peer } = await cluster(copying, problem(503, 'NO_LEADER'), copied);
  const progress: Volume[] = [];
  const result = await client.volume('db').copy({ onProgress: (one) => progress.push(one) });
  expect([progress.length, result.status.results?.[0]?.id]).toEqual([1, 'mine']);
  expect(peer.seen.filter(({ method }) => method === 'POST')).toMatchObject([
    { url: '/api/volumes/db/copy' },
  ]);
});

test('failed work throws its reason', async () => {
  const results = [{ id: 'mine', kind: 'move' as const, time, error: 'pi-2 is full' }];
  const { client } = await cluster(reading({ results }));
  expect(await failure(client.volume('db').move('pi-2'))).toMatchObject({
    code: 'CONFLICT',
    message: like('… move … "db" failed: pi-2 is full'),
  });
});

test('the result of another request is not taken for its own', async () => {
  const { client } = await cluster(reading({ results: [{ id: 'other', kind: 'copy', time }] }));
  expect((await failure(client.volume('db').copy())).code).toBe('OUTCOME_UNKNOWN');
});

test('the deletion of the volume ends the wait', async () => {
  const { client } = await cluster(problem(404, 'NOT_FOUND'));
  expect((await failure(client.volume('db').copy())).code).toBe('NOT_FOUND');
});

test('a signal ends the wait with its reason', async () => {
  const { client } = await cluster(copying);
  const stop = new AbortController();
  const reason = new Error('enough');
  const options = { signal: stop.signal, onProgress: () => stop.abort(reason) };
  await expect(client.volume('db').copy(options)).rejects.toBe(reason);
});
