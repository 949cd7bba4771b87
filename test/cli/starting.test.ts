// `orion start` of something new: what the cluster is asked for, and what is refused before.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { hasSameOrigin } from '../../src/project/detect/origin.ts';
import { programAt } from '../../src/project/detect/paths.ts';
import { startedService } from '../../src/project/detect/service.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { FakeApi } from './fake-api.ts';
import { node, service } from './objects.ts';
import { orion } from './terminal.ts';

const withContainers = node('pi-1', '10.0.0.1');
withContainers.status.runtimes.push('container');
const nodes = (items: readonly unknown[]) => ({ body: { resourceVersion: '7', items } });
const applied = {
  status: 202,
  body: {
    status: 'accepted',
    resourceVersion: '8',
    changes: [{ kind: 'Service', name: 'web', action: 'created' }],
  },
};

async function started(
  args: readonly string[],
  answers: Parameters<typeof FakeApi.start>[0] = {},
): Promise<{
  readonly exitCode: number;
  readonly stderr: string;
  readonly specs: readonly unknown[];
  readonly api: FakeApi;
}> {
  const api = await FakeApi.start({
    'GET /api/nodes': nodes([withContainers]),
    'POST /api/apply': applied,
    'GET /api/apps/web': {
      body: { metadata: { name: 'web' }, status: { obstacles: [], losses: [], volumes: [] } },
    },
    ...answers,
  });
  const { exitCode, stderr } = await orion(['start', ...args, '--no-wait', '--peers', api.url]);
  const requests = api.asked.filter(({ url }) => url === '/api/apply');
  const specs = requests.flatMap(({ body }) =>
    parseManifests(body, 'json').flatMap(({ services }) => services.map(({ spec }) => spec)),
  );
  return { exitCode, stderr, specs, api };
}

test('an image runs under its name, at the port that is asked for', async () => {
  const { exitCode, stderr, specs } = await started([
    'me/web:3',
    '--port',
    '8080:90',
    '--replicas',
    '2',
    '-e',
    'A=b=c',
  ]);
  expect([exitCode, stderr]).toEqual([
    0,
    expect.stringMatching(/^service\/web runs the image me\/web:3\nweb survives/),
  ]);
  expect(specs).toMatchObject([
    {
      image: 'me/web:3',
      replicas: 2,
      env: { A: 'b=c' },
      ports: [{ target: 90 }],
      publish: { http: { port: 8080 } },
    },
  ]);
});

test('started again, it keeps what is not said anew, and runs even if it was stopped', async () => {
  const web = service('web');
  const spec = { ...web.spec, image: 'me/web:3', replicas: 5, env: { A: '1', B: '1' }, stopped: true };
  const existing = { body: { ...web, spec } };
  const answers = { 'GET /api/services/web': existing, 'POST /api/services/web/start': existing };
  const { exitCode, specs, api } = await started(['me/web:4', '-e', 'B=2'], answers);
  expect(exitCode).toBe(0);
  expect(specs).toMatchObject([
    { image: 'me/web:4', runtime: 'container', replicas: 5, env: { A: '1', B: '2' } },
  ]);
  expect(api.asked.findLast(({ method }) => method !== 'GET')?.url).toBe('/api/services/web/start');
});

test('a folder updates the service that was started from it, and no other of the same name', async () => {
  const [own, other] = [join(await tempDirectory(), 'web'), join(await tempDirectory(), 'web')];
  for (const directory of [own, other]) {
    mkdirSync(directory);
    writeFileSync(join(directory, 'index.html'), 'hello');
  }
  const program = present(programAt(own, {}, '/'), 'it is a site');
  const wishes = { name: 'web', publish: undefined, replicas: undefined, env: {} };
  const manifest = startedService(program, wishes, undefined).manifest as {
    spec: { services: [{ labels: Record<string, string> }] };
  };
  const web = service('web');
  web.metadata.labels = manifest.spec.services[0].labels;
  expect(hasSameOrigin(web, program)).toBe(true);
  const { stderr, specs } = await started([other], { 'GET /api/services/web': { body: web } });
  expect([stderr, specs]).toEqual([expect.stringContaining('or replace it with --name web'), []]);
});

test.each([
  ['starts the jobs of its app if no service is stopped', [], true],
  ['says that they stay stopped with a service that it lacks', ['old'], false],
])('a Compose file %s', async (_case, others, startsApp) => {
  const file = join(await tempDirectory(), 'compose.yaml');
  writeFileSync(file, 'name: shop\nservices:\n  web: { image: nginx }\n');
  const owned = (name: string, spec: object = {}) => {
    const row = service(name);
    return { ...row, metadata: { ...row.metadata, owner: 'shop' }, spec: { ...row.spec, ...spec } };
  };
  const job = { ...owned('sweep'), kind: 'Job', status: { stopped: { afterRun: 0 } } };
  const { stderr, api } = await started([file, '--name', 'shop', '--yes'], {
    'GET /api/services': nodes([owned('shop-web'), ...others.map((name) => owned(name, { stopped: true }))]),
    'GET /api/jobs': nodes([job]),
    ...Object.fromEntries(
      ['volumes', 'routes', 'secrets', 'settings', 'assignments'].map((one) => [
        `GET /api/${one}`,
        nodes([]),
      ]),
    ),
    'POST /api/apps/shop/start': applied,
    'POST /api/apply?dryRun=true': applied,
    'PUT /api/settings/pasted-compose-shop': { body: {} },
  });
  expect(api.asked.some(({ url }) => url === '/api/apps/shop/start')).toBe(startsApp);
  expect(stderr.includes('the jobs of shop stay stopped like old')).toBe(!startsApp);
});

test('an unrelated service is replaced only if --name names it', async () => {
  const answers = { 'GET /api/services/web': { body: service('web') } };
  expect((await started(['me/web'], answers)).specs).toEqual([]);
  expect((await started(['me/web', '--name', 'web'], answers)).specs).toHaveLength(1);
});

test.each([
  [['wbe'], {}, /no node runs containers.* no service or file "wbe"/],
  [['./wbe'], {}, 'there is no service, file or directory "./wbe"'],
  [['me/web', '--port', '99999'], {}, '--port "99999"'],
  [
    ['web', '--replicas', '3'],
    { 'GET /api/services/web': { body: service('web') } },
    '--replicas would change it',
  ],
  [
    ['me/web'],
    {
      'GET /api/services/web': {
        body: { ...service('web'), metadata: { ...service('web').metadata, owner: 'shop' } },
      },
    },
    'service/web belongs to the manifest "shop"',
  ],
])('%j is refused before anything is applied', async (args, answers, message) => {
  const given = { 'GET /api/nodes': nodes([node('pi-1', '10.0.0.1')]), ...answers };
  const { exitCode, stderr, specs } = await started(args, given);
  expect(exitCode).toBeGreaterThan(0);
  expect(stderr).toMatch(message);
  expect(specs).toEqual([]);
});
