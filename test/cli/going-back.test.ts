// An undo or a restore across a change of images: a terminal asks what goes back, and `--yes` does not choose.

import { expect, test } from 'vitest';
import type { HistoryEntry } from '../../src/model/volumes/history-schema.ts';
import { momentsOf } from '../../src/model/volumes/moments.ts';
import { versionText } from '../../src/views/explain/history-text.ts';
import { type Canned, FakeApi, problem } from './fake-api.ts';
import { service, volume } from './objects.ts';
import { orion } from './terminal.ts';

const listOf = (...items: readonly object[]): Canned => ({ body: { items, resourceVersion: '7' } });
const ofShop = <Row extends { metadata: object }>(row: Row): Row => ({
  ...row,
  metadata: { ...row.metadata, owner: 'shop' },
});

/** Returns the requests that `command` makes to `paths`, each with its body. Without `answer`, there is no terminal. */
async function requestsOf(api: FakeApi, command: string, paths: RegExp, answer?: string): Promise<string[]> {
  const terminal = { input: `${answer}\n`, isInputTerminal: answer !== undefined };
  const { exitCode } = await orion([...command.split(' '), '--peers', api.url], {}, {}, terminal);
  expect(exitCode).not.toBe(0);
  return api.asked.filter(({ url }) => paths.test(url)).map(({ url, body }) => `${url} ${body}`.trim());
}

test.for<[string, string | undefined, string[]]>([
  ['--yes', undefined, ['/api/services/web/undo {}']],
  ['--yes', '', ['/api/services/web/undo {}']],
  ['--yes', '1', ['/api/services/web/undo {}', '/api/apps/shop/undo-with-data?revision=25']],
  ['--yes', '2', ['/api/services/web/undo {}', '/api/services/web/undo {"keepData":true}']],
  ['--with-data', undefined, ['/api/apps/shop/undo-with-data?revision=25']],
  ['--with-data --keep-data', undefined, []],
])('the undo of a service with %s, and the answer %j', async ([options, answer, requests]) => {
  const api = await FakeApi.start({
    'GET /api/services': listOf(ofShop(service('db')), ofShop(service('web'))),
    'GET /api/services/web': { body: ofShop(service('web')) },
    'GET /api/services/web/revisions': listOf({ revision: 2, index: 30 }, { revision: 1, index: 20 }),
    'GET /api/services/db/revisions': listOf({ revision: 2, index: 25 }, { revision: 1, index: 20 }),
    'POST /api/services/web/undo': problem(409, 'CHOICE_REQUIRED', 'choose'),
  });
  expect(await requestsOf(api, `rollout undo web ${options}`, /undo/, answer)).toEqual(requests);
});

test('an undo with data names the earlier image, and the fate of later writes', async () => {
  const revisionOf = (index: number, digit: string): object => ({
    index,
    spec: { image: 'web:1' },
    image: { id: 'id', digests: [`web@sha256:${digit.repeat(64)}`] },
  });
  const time = '2001-01-01T00:00:00.000Z';
  const api = await FakeApi.start({
    'GET /api/services': listOf(ofShop(service('web'))),
    'GET /api/jobs': listOf(),
    'GET /api/services/web/revisions': listOf(revisionOf(30, 'b'), revisionOf(20, 'a')),
    'GET /api/apps/shop/undo-with-data': {
      body: { revision: 25, services: ['web'], volumes: ['db'], time, warnings: [] },
    },
  });
  const { stderr } = await orion(['rollout', 'undo', 'app/shop', '--with-data', '--peers', api.url]);
  expect(stderr).toMatch(
    /its revision 25 \(web with web:1@a{12}\), and the volume db to the data of .* Later writes then remain only in the history/,
  );
});

test.each([
  [{}, 'differs: web:1 with other files or values, db:1'],
  [{ isOtherProgram: true as const }, 'differs: web:1@abc, db:1'],
])('the history shows how a version differs under the same tag (%j)', (difference, text) => {
  const members = ['db', 'web'].map((name) => ({ name, image: `${name}:1`, digest: 'sha256:abc' }));
  const differences = [{ name: 'web', message: '', ...difference }];
  expect(versionText({ version: { members, differences } })).toBe(text);
});

test.for<[string, string | undefined, string[]]>([
  ['--yes', undefined, []],
  ['--yes', '', []],
  ['--yes', '1', ['withVersion']],
  ['--yes', '2', ['keepVersion']],
  ['--keep-version', undefined, ['keepVersion']],
  ['--keep-version --with-version', undefined, []],
])('the restore of an app with %s, and the answer %j', async ([options, answer, choices]) => {
  const db = ofShop(volume('db', { usedBy: [] }));
  const backup: HistoryEntry = {
    kind: 'backup',
    id: '11111111',
    time: '2001-01-01T00:00:00.000Z',
    target: 'nas',
    version: { members: [], differences: [{ name: 'db', message: 'db ran db:1', isOtherProgram: true }] },
  };
  const moments = momentsOf([{ volume: db, entries: [backup] }]);
  const api = await FakeApi.start({
    'GET /api/volumes': listOf(db),
    'GET /api/apps/shop/volumes/history': { body: { groups: [['db']], moments, warnings: [] } },
    'POST /api/apps/shop/volumes/restore': problem(409, 'CONFLICT', 'it was sent'),
  });
  const requests = await requestsOf(api, `volume restore app/shop ${options}`, /restore/, answer);
  expect(requests.map((one) => /\w+Version/.exec(one)?.[0])).toEqual(choices);
});
