// All that `orion import` and `orion update` print. test/apps/transcripts.test.ts has the commands that need containers.

import { expect, test } from 'vitest';
import { folderWith } from '../importing/folder.ts';
import { FakeApi } from './fake-api.ts';
import { service } from './objects.ts';
import { orion, transcript } from './terminal.ts';

test('an import lists only what needs a decision, unless it is verbose', async () => {
  const directory = folderWith({
    'compose.yaml': `services:
      proxy: { image: traefik, volumes: ["/var/run/docker.sock:/var/run/docker.sock"], restart: "on-failure:3" }
      db: { image: postgres, environment: { POSTGRES_PASSWORD: hunter2 } }`,
    'compose.override.yaml': 'services: { db: { gpus: all } }',
  });
  expect((await orion(['import', directory])).stderr).toMatchInlineSnapshot(`
    "Needs attention (see the comments):
      - shop-db: Passwords in plain text: POSTGRES_PASSWORD. In a secure cluster, orion start stores them as secrets; or use orion secret set and \${secrets.NAME}.
    "
  `);
  expect((await orion(['import', directory, '--verbose'])).stderr).toMatchInlineSnapshot(`
    "Needs attention (see the comments):
      - Merged, as Compose does: compose.yaml, compose.override.yaml.
      - shop-proxy: Compose has "restart: on-failure:3". orion restarts it after every failure.
      - shop-proxy: /var/run/docker.sock gives it control of its node, and needs the role admin. It gets the socket of its node's engine. Only orion may replace orion's containers.
      - shop-db: orion chooses 1 of its node's GPUs, and shares them with no other service. Compose asks for these: all.
      - shop-db: Passwords in plain text: POSTGRES_PASSWORD. In a secure cluster, orion start stores them as secrets; or use orion secret set and \${secrets.NAME}.
    "
  `);
});

async function update(...options: readonly string[]): Promise<string> {
  const web = service('photos-web');
  const result = { id: 'u', outcome: 'updated', message: 'it now runs photos:1.1' };
  const steps = ['preparing', 'stopping', 'keeping', 'starting'].map((step) => ({ run: { id: 'u', step } }));
  const items = [{ service: 'photos-web', app: 'photos', current: 'photos:1.0', available: 'photos:1.1' }];
  const notes = ['photos-web: the tag 1.8 is ignored'];
  const api = await FakeApi.start({
    'POST /api/updates/check': { body: { items, notes, problems: [], warnings: [] } },
    'POST /api/apps/photos/update': { body: { id: 'u' } },
    get 'GET /api/services?fieldSelector=metadata.owner%3Dphotos'() {
      const status = { ...web.status, update: steps.shift() ?? { result } };
      return { body: { items: [{ ...web, metadata: { ...web.metadata, owner: 'photos' }, status }] } };
    },
  });
  return transcript(['update', 'service/photos-web', '--yes', ...options], { env: { ORION_PEERS: api.url } });
}

test('an update says what it changes, and its steps only if it is verbose', async () => {
  const [quiet, verbose] = await Promise.all([update(), update('--verbose')]);
  expect(quiet).toMatchInlineSnapshot(`
    "$ orion update service/photos-web --yes
    photos-web: photos:1.0 -> photos:1.1
    app/photos: it now runs photos:1.1
    It has passed its trial. To go back: orion rollout undo app/photos"
  `);
  expect(verbose).toMatchInlineSnapshot(`
    "$ orion update service/photos-web --yes --verbose
    note: photos-web: the tag 1.8 is ignored
    photos-web: photos:1.0 -> photos:1.1
    app/photos: fetching the new images, and trying them on a copy of the data
    app/photos: stopping the app
    app/photos: keeping its data
    app/photos: starting the new images
    app/photos: it now runs photos:1.1
    It has passed its trial. To go back: orion rollout undo app/photos"
  `);
});
