import { expect, test } from 'vitest';
import { FakeApi, type Canned } from './fake-api.ts';
import { assignment, node, service } from './objects.ts';
import { orion } from './terminal.ts';

const listOf = (...items: readonly object[]): Canned => ({ body: { items, resourceVersion: '7' } });

test('why says what a replica waits for, and does not call that a failure', async () => {
  const one = assignment('hello-0-17');
  const status = { ...one.status, state: 'starting', reason: 'WAITING', message: 'it waits for its image' };
  const api = await FakeApi.start({
    'GET /api/services': listOf(service('hello')),
    'GET /api/assignments': listOf({ ...one, status }),
    'GET /api/nodes': listOf(node('pi-1', '10.0.0.1')),
    'GET /api/events': listOf(),
  });
  const { stdout } = await orion(['why', 'hello-0-17', '--peers', api.url]);
  expect(stdout).toMatch(/^assignment\/hello-0-17: starting\nCause: +it waits for its image\n/);
  expect(stdout).not.toMatch(/fail|Next:/);
});

test('on a narrow terminal, why wraps the cause and drops its escape sequences', async () => {
  const one = assignment('hello-0-17');
  const error = 'FATAL: password authentication failed for user "shop" at db.orion.internal';
  const message = `exited with code 1; it wrote last:\n\x1b[31m${error}\x1b[0m\nshutting down`;
  const api = await FakeApi.start({
    'GET /api/services': listOf(service('hello')),
    'GET /api/assignments': listOf({
      ...one,
      status: { ...one.status, state: 'failed', reason: 'CRASHED', message },
    }),
    'GET /api/nodes': listOf(node('pi-1', '10.0.0.1')),
    'GET /api/events': listOf(),
  });
  const { stdout } = await orion(
    ['why', 'hello', '--peers', api.url],
    { NO_COLOR: '1' },
    {},
    { isTerminal: true, columns: 40 },
  );
  expect(stdout.split('\n').filter((line) => line.length > 40)).toEqual([]);
  expect(stdout.replaceAll(/\s+/g, ' ')).toContain(`crashing Cause: ${error} (exited with code 1)`);
});

async function whyApp(conditions: readonly object[], status: object, nodeState: string): Promise<string> {
  const members = Array.from(['sonarr', 'radarr', 'bazarr', 'prowlarr'], (name) => {
    const one = service(`media-${name}`);
    return {
      ...one,
      metadata: { ...one.metadata, owner: 'media' },
      spec: { ...one.spec, app: 'media', mounts: [{ source: '/srv/media', target: '/media' }] },
      status: { ...one.status, ready: 0, running: 0, conditions, ...status },
    };
  });
  const nas = node('nas', '10.0.0.1');
  const obstacles = [{ kind: 'directory', message: '/srv/media is a directory of nas, and is not copied' }];
  const api = await FakeApi.start({
    ...Object.fromEntries(
      ['jobs', 'runs', 'assignments', 'volumes'].map((one) => [`GET /api/${one}`, listOf()]),
    ),
    'GET /api/services': listOf(...members),
    'GET /api/nodes': listOf({ ...nas, status: { ...nas.status, state: nodeState } }),
    'GET /api/apps/media': { body: { metadata: { name: 'media' }, status: { obstacles, losses: [] } } },
  });
  const terminal = { isTerminal: true, columns: 45 };
  const { stdout } = await orion(['why', 'app/media', '--peers', api.url], { NO_COLOR: '1' }, {}, terminal);
  expect(stdout.split('\n').filter((line) => line.length > terminal.columns)).toEqual([]);
  return stdout;
}

test('on a narrow terminal, the dead machine of an app comes first, and once', async () => {
  const conditions = [{ type: 'Placed', status: 'False', reason: 'NoNodeFits', message: '' }];
  const bindings = [{ index: 0, node: 'nas', mounts: ['/srv/media'], imageVolumes: [] }];
  expect(await whyApp(conditions, { bindings }, 'down')).toMatch(
    /^app\/media: 1 problem\n\n\S+ and 3 more: unplaced\nCause: +its data is on nas, which is down\n/,
  );
});

test('the ordinary start of an app is no problem', async () => {
  const conditions = [{ type: 'Available', status: 'False', reason: 'NoReplicas', message: '' }];
  expect(await whyApp(conditions, {}, 'ready')).toMatch(
    /^app\/media: nothing needs attention\n[^]*media-sonarr +starting/,
  );
});
