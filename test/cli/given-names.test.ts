// Volumes by the names that users gave them: how they are derived, shown, typed and completed.

import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { Names, volumeOfTitle } from '../../src/importing/compose/translate/names.ts';
import type { Volume } from '../../src/model/objects.ts';
import { imageVolumeNameOf } from '../../src/model/services/image-volumes.ts';
import type { OriginalSource } from '../../src/model/volumes/status-schema.ts';
import { VolumeNames } from '../../src/views/volumes/volume-names.ts';
import { type Canned, FakeApi } from './fake-api.ts';
import { setting, volume } from './objects.ts';
import { orion, type Outcome } from './terminal.ts';

function owned(owner: string, name: string, status: Partial<Volume['status']> = {}): Volume {
  const one = volume(name, { usedBy: [], ...status });
  return { ...one, metadata: { ...one.metadata, owner } };
}

const filled = (app: string, name: string, source: OriginalSource): Volume =>
  owned(app, name, { original: { app, source, node: 'pi-1', readAt: '2026-01-01T00:00:00Z' } });
const directory = (app: string, title: string): Volume =>
  filled(app, volumeOfTitle(app, title), { kind: 'path', path: title.replace(/^\./, `/srv/${app}`) });
const begunEmpty = (title: string): Volume => owned('photos', volumeOfTitle('photos', title));
const nameOf = ({ metadata }: Volume): string => metadata.name;

const library = directory('photos', './library');
const odd = directory('photos', "./Anna's $HOME 写真");
const ofImage = owned('photos', imageVolumeNameOf('photos-db', '/data'), {
  fromImage: { service: 'photos-db', path: '/data' },
});

test.each<readonly [string, Volume]>([
  ['photos ./library', library],
  ['photos ./Data/My_Files', directory('photos', './Data/My_Files')],
  ['photos /mnt/disk/raw', directory('photos', '/mnt/disk/raw')],
  ['photos /srv/x', filled('photos', new Names('photos').ofPath('/srv/x'), { kind: 'path', path: '/srv/x' })],
  ...['./photos', './data/model_cache', './.config', './My_Uploads/Raw', './my_app/db-data'].map(
    (title) => [`photos ${title}`, begunEmpty(title)] as const,
  ),
  ['photos web-ui:/var/cache', begunEmpty('web-ui /var/cache')],
  ['photos db:/data', ofImage],
  ['photos pgdata', owned('photos', 'photos-pgdata')],
  ['photos pg_data', filled('photos', 'photos-pg-data', { kind: 'docker', volume: 'photos_pg_data' })],
  ['uploads', owned('photos', 'uploads')],
  ['photos-old', volume('photos-old')],
])('a volume is shown as %s', (shown, one) => {
  expect(new VolumeNames([one]).of(nameOf(one))).toBe(shown);
});

test.each([
  [
    'volume/STORED: see `orion volume copy STORED`.',
    'volume photos ./library: see `orion volume copy photos ./library`.',
  ],
  [
    'the volumes a, STORED and photos-db have no copy',
    'the volumes a, photos ./library and photos db have no copy',
  ],
  ['photos-db mounts the volume photos-db', 'photos-db mounts the volume photos db'],
  ['volumes/STORED/data, STORED.tar, { name: STORED }, --as STORED, STORED-2', undefined],
  ['orion silence backup-old STORED --for 7d', undefined],
  ['add `backup` to STORED, photos-db in spec.volumes of its manifest', undefined],
  ['orion events --for volume/STORED', undefined],
  ['docker run -v STORED:/data --volume photos-db:/db restic --tag STORED', undefined],
])('in a message, only the mentions of volumes change: %s', (text, expected = text) => {
  const names = new VolumeNames([library, owned('photos', 'photos-db')]);
  const stored = (one: string): string => one.replaceAll('STORED', nameOf(library));
  expect(names.inText(stored(text))).toBe(stored(expected));
});

test('a path finds its volume even if it cannot be derived from the stored name', () => {
  const one = begunEmpty('./eBooks');
  const names = new VolumeNames([one, begunEmpty('./eBookS')]);
  expect([names.matching('photos', './eBooks/'), names.matching('photos', 'eBooks')]).toEqual([
    [nameOf(one)],
    [nameOf(one)],
  ]);
});

const [namedData, dataDirectory] = [owned('notes', 'notes-data'), directory('notes', './data')];
const volumes = [
  library,
  odd,
  ofImage,
  namedData,
  dataDirectory,
  directory('music', './library'),
  directory('photos-pr-1', './library'),
  owned('app', 'app-db'),
  ...['shop', 'db', 'shop-db'].map((name) => owned(name === 'db' ? 'blog' : 'shop', name)),
];

async function cluster(): Promise<FakeApi> {
  const results = [{ id: 'mine', kind: 'move', time: '2026-01-01T00:00:00Z' }];
  const routes = volumes.flatMap((one): [string, Canned][] => [
    [`GET /api/volumes/${nameOf(one)}`, { body: { ...one, status: { ...one.status, results } } }],
    [`DELETE /api/volumes/${nameOf(one)}`, { body: one }],
    [`POST /api/volumes/${nameOf(one)}/move`, { status: 202, body: { id: 'mine' } }],
  ]);
  const list = { body: { items: volumes, resourceVersion: '7' } };
  return FakeApi.start({
    ...Object.fromEntries(routes),
    'GET /api/settings/script': { body: setting('script', `orion delete volume ${nameOf(library)}`) },
    'GET /api/volumes': list,
    'GET /api/volumes?consistency=stale': list,
    'GET /api/volumes?limit=500&consistency=stale': list,
  });
}

const onTerminal = (api: FakeApi, ...args: string[]): Promise<Outcome> =>
  orion(args, { NO_COLOR: '1', ORION_PEERS: api.url }, {}, { isTerminal: true, columns: 80 });
const writesOf = ({ asked }: FakeApi): string[] =>
  asked.filter(({ method }) => method !== 'GET').map(({ url }) => url);

test('each name in `get volumes` deletes exactly its volume when it is pasted into a shell', async () => {
  const api = await cluster();
  const { stdout } = await onTerminal(api, 'get', 'volumes', '--no-headers');
  expect(stdout).toMatch(/^photos \.\/library /);
  const shown = stdout
    .trimEnd()
    .split('\n')
    .map((line) => line.split('  ')[0] ?? '');
  for (const name of shown) {
    const words = execFileSync('sh', ['-c', `printf '%s\\n' ${name}`], { encoding: 'utf8' })
      .trimEnd()
      .split('\n');
    await onTerminal(api, 'delete', 'volume', ...words, '--yes');
  }
  expect(writesOf(api)).toEqual(volumes.map((one) => `/api/volumes/${nameOf(one)}`));
});

test.each([
  ['photos', './library'],
  ['photos', 'library'],
  ['photos', '-o', 'table', './library/'],
  ['photos/library'],
  ['volume/photos/library'],
  ['photos ./library'],
  [nameOf(library)],
])('a volume may be typed before another argument: %s %s %s', async (...words) => {
  const api = await cluster();
  const { stdout } = await onTerminal(api, 'volume', 'move', ...words, 'pi-2');
  expect([stdout, writesOf(api)]).toEqual([
    'volume photos ./library moved to pi-2\n',
    [`/api/volumes/${nameOf(library)}/move`],
  ]);
});

test.each([
  [['notes', 'data'], /ambiguous[^]*\n {2}notes-data {2}\(data on pi-1, unused\)\n {2}notes \.\/data /],
  [['./library'], /lacks its app[^]*photos \.\/library[^]*music \.\/library[^]*photos-pr-1 \.\/library/],
  [['./data'], /lacks its app[^]*notes \.\/data/],
  [['shop', 'db'], /ambiguous[^]*\n {2}shop [^]*\n {2}db [^]*\n {2}shop-db /],
  [['music', './data'], /no volume[^]*The app has:\n {2}music \.\/library/],
])('%j changes nothing, and lists the candidates', async (words, message) => {
  const api = await cluster();
  for (const command of [
    ['delete', 'volume'],
    ['volume', 'restore'],
  ]) {
    const { exitCode, stderr } = await onTerminal(api, ...command, ...words, '--yes');
    expect([exitCode > 0, stderr]).toEqual([true, expect.stringMatching(message)]);
  }
  expect(writesOf(api)).toEqual([]);
});

test('a name without a volume leads to the backups that a deleted one has left', async () => {
  const api = await cluster();
  const hintFor = async (...words: string[]): Promise<string | undefined> =>
    /`orion volume history (.*)`/.exec((await onTerminal(api, 'volume', 'restore', ...words)).stderr)?.[1];
  expect(await hintFor('wiki', './pages/')).toBe(volumeOfTitle('wiki', './pages'));
  expect(await hintFor('wiki', 'pg_data')).toBe('wiki-pg-data');
  // That stored name belongs to the app photos-pr-1.
  expect(await hintFor('photos', nameOf(directory('photos-pr-1', './library')).slice(7))).toBeUndefined();
});

test('one plain word is a stored name, even if only a given name matches it', async () => {
  const api = await cluster();
  await onTerminal(api, 'delete', 'volume', 'library', '--yes');
  expect(writesOf(api)).toEqual(['/api/volumes/library']);
});

test('`volume ls` tells the colon of a title from that of a path', async () => {
  const api = await cluster();
  await onTerminal(api, 'volume', 'ls', 'photos', 'db:/data:base');
  expect(api.asked.map(({ url }) => url)).toContain(`/api/volumes/${nameOf(ofImage)}/files?path=base`);
});

test('a value that mentions a volume is shown as it is', async () => {
  const { stdout } = await onTerminal(await cluster(), 'setting', 'get', 'script');
  expect(stdout).toContain(`volume ${nameOf(library)}`);
});

test('a pipe keeps the stored names, and -o wide has both', async () => {
  const api = await cluster();
  const piped = await orion(['volume', 'move', 'photos/library', 'pi-2'], { ORION_PEERS: api.url });
  expect(piped.stdout).toBe(`volume/${nameOf(library)} moved to pi-2\n`);
  const wide = await onTerminal(api, 'get', 'volume', 'photos', './library', '-o', 'wide', '--no-headers');
  expect(wide.stdout).toMatch(new RegExp(`^${nameOf(library)} .* photos \\./library\n$`));
});

test.each([
  [['volume', 'restore', 'photos/'], ['photos/library']],
  [
    ['volume', 'restore', 'notes'],
    ['notes-data', nameOf(dataDirectory)],
  ],
  [['volume', 'restore', 'photos-lib'], [nameOf(library)]],
  [['describe', 'volume', 'photos', './l'], ['./library']],
  [['delete', 'volume', 'app'], ['app-db']],
])('%j is completed with names that mean one volume', async (words, expected) => {
  const { stdout } = await onTerminal(await cluster(), '__complete', '--', ...words);
  expect(stdout).toBe(expected.map((one) => `${one}\t\n`).join(''));
});
