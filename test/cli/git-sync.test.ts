// `orion git sync` while a procedure holds the app.

import { expect, test } from 'vitest';
import type { Service } from '../../src/model/objects.ts';
import { type Canned, FakeApi } from './fake-api.ts';
import { service } from './objects.ts';
import { orion } from './terminal.ts';

const listOf = (...items: readonly unknown[]): Canned => ({ body: { items, resourceVersion: '7' } });

test('a sync names the hold for which it waits, and then its deployment', async () => {
  const { metadata, status, ...rest } = service('web');
  const run = { id: 'held', step: 'keeping', actor: 'ada', services: 1, revision: 4 } as const;
  const web: Service = {
    ...rest,
    metadata: { ...metadata, owner: 'shop' },
    status: { ...status, update: { run } },
  };
  const deployment = { state: 'deployed', commit: { id: 'a'.repeat(40), author: 'Ada', message: 'Fix' } };
  const api: FakeApi = await FakeApi.start({
    'POST /api/repositories/shop/sync': { status: 202, body: '' },
    // The hold ends once the command has looked for it.
    get 'GET /api/repositories/shop'() {
      const poll = api.asked.some(({ url }) => url === '/api/services') ? { warnings: [] } : undefined;
      return { body: { spec: { paused: false }, status: { deployments: [deployment], poll } } };
    },
    'GET /api/services': listOf(web),
    ...Object.fromEntries(
      ['jobs', 'assignments', 'nodes', 'volumes'].map((one) => [`GET /api/${one}`, listOf()]),
    ),
  });
  expect(await orion(['git', 'sync', 'shop', '--peers', api.url])).toMatchObject({
    exitCode: 0,
    stderr:
      'the deployment waits: the update of the app shop is keeping its data; it gives up after 2 h in this step\n',
    stdout: expect.stringContaining('deployed aaaaaaa'),
  });
});
