// The commands on whole apps: each is one entry, and an undo takes back one change at a time.

import { expect, test } from 'vitest';
import { assertLastChange } from '../../src/features/app-actions/undo-gaps.ts';
import { assert } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { planUndo } from '../../src/model/services/undo-plan.ts';
import { automaticFailover } from '../../src/model/volumes/policy.ts';
import { applying, Lab } from './lab.ts';
import { asDeveloper, secure } from './roles.ts';

const undo = { kind: 'app.undo', name: 'shop' } as const;

/** Applies `shop` with these entries of its services. */
const shop = (entries: Record<string, string>): CommandBody =>
  applying('shop', Object.fromEntries(Object.entries(entries).map(([name, entry]) => [name, { entry }])));

const entriesIn = (lab: Lab): string =>
  [...lab.state.services.values()].map(({ metadata, spec }) => `${metadata.name}:${spec.entry}`).join(' ');

function labWith(...commands: readonly CommandBody[]): Lab {
  const lab = new Lab();
  for (const command of commands) expect(lab.refusal(command)).toBeUndefined();
  return lab;
}

test.for(['', ' --with-data', ' --keep-data'] as const)(
  'the hint of a refused undo keeps the option "%s"',
  (flag) => {
    const lab = labWith(shop({ web: '1' }), shop({ web: '2' }));
    const origin = {
      actor: 'anonymous',
      method: 'POST',
      path: '/api/apply',
      from: '::1',
      agent: 'test',
      operation: 'f'.repeat(32),
    };
    lab.entry(applying('shop', { web: { entry: '2', replicas: 2 } }), origin);
    const app = { name: 'shop', services: [lab.service('web')], jobs: [] };
    const plan = planUndo(app, lab.state, undefined);
    assert('targets' in plan, 'it has an earlier revision');
    expect(() => assertLastChange(lab.state, app, plan, flag)).toThrow(
      `\`orion rollout undo app/shop${flag} --to-revision ${plan.targets[0]?.index}\``,
    );
  },
);

test('each undo returns the services of one change, and skips restarts', () => {
  const lab = labWith(
    shop({ db: '1', web: '1' }),
    shop({ db: '2', web: '1' }),
    shop({ cache: '1', db: '2', web: '2' }),
    { kind: 'app.restart', name: 'shop' },
  );
  const { revision } = lab.service('db').status;
  lab.run(undo);
  expect([entriesIn(lab), lab.service('db').status.revision]).toEqual(['cache:1 db:2 web:1', revision]);
  lab.run(undo);
  expect(entriesIn(lab)).toBe('cache:1 db:1 web:1');
  expect(lab.run(undo)).toMatchObject({ code: 'CONFLICT', message: expect.stringContaining('No earlier') });

  lab.run({ ...undo, revision: lab.state.revisionsOf('cache')[0]?.index });
  expect(entriesIn(lab)).toBe('cache:1 db:2 web:2');
  expect(lab.refusal({ ...undo, revision: 1 })).toBe('CONFLICT');
});

test('an undo of a change that only added a service leaves the change before it alone', () => {
  const lab = labWith(shop({ db: '1' }), shop({ db: '2' }), shop({ db: '2', web: '1' }));
  expect(lab.run(undo)).toMatchObject({ message: expect.stringContaining('orion delete service web') });
  expect(entriesIn(lab)).toBe('db:2 web:1');
});

test('a restart leaves stopped services alone, and is refused for a stopped app', () => {
  const lab = labWith(shop({ db: '1', web: '1' }), { kind: 'service.stop', name: 'web' });
  lab.run({ kind: 'app.restart', name: 'shop', pull: true });
  expect(['db', 'web'].map((name) => lab.service(name).status.revision)).toEqual([2, 1]);
  lab.run({ kind: 'app.stop', name: 'shop' });
  expect(lab.refusal({ kind: 'app.restart', name: 'shop' })).toBe('CONFLICT');
});

test('a developer changes no member of an app that has a privileged one', () => {
  const lab = secure();
  const root = { runtime: 'container', image: 'tool', container: { privileged: true } } as const;
  lab.run(applying('shop', { db: {}, tool: root }));
  lab.run(applying('shop', { db: { entry: '2' }, tool: { ...root, image: 'tool:2' } }));
  const before = [...lab.state.services.values()];
  for (const kind of [
    'app.stop',
    'app.start',
    'app.restart',
    'app.undo',
    'app.protect',
    'app.delete',
  ] as const)
    expect([kind, asDeveloper(lab, { kind, name: 'shop' })]).toEqual([kind, 'FORBIDDEN']);
  expect(asDeveloper(lab, { kind: 'setting.put', name: 'pasted-compose-shop', data: '{}' })).toBe(
    'FORBIDDEN',
  );
  expect([...lab.state.services.values()]).toEqual(before);
});

test('protection sets the failover that no file has decided, and restarts nothing', () => {
  const listed = [{ name: 'cache', copies: 0 }, { name: 'data' }, { name: 'manual', failover: 'manual' }];
  const mounts = [...listed, { name: 'other' }].map(({ name }) => ({
    volume: name,
    target: `/${name}`,
    readOnly: name === 'other',
  }));
  const apply = (name: string, spec: object): CommandBody => ({
    kind: 'manifest.apply',
    prune: true,
    manifests: parseManifests(
      JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec }),
      'json',
    ),
  });
  const lab = labWith(
    apply('other', { volumes: [{ name: 'other' }] }),
    apply('shop', {
      together: true,
      imageVolumes: {},
      volumes: listed,
      services: [{ name: 'db', image: 'db:1', mounts }],
    }),
    { kind: 'app.protect', name: 'shop' },
  );
  expect(mounts.map(({ volume }) => lab.state.table('volume').get(volume)?.spec.failover)).toEqual([
    undefined,
    automaticFailover,
    'manual',
    undefined,
  ]);
  expect(lab.service('db')).toMatchObject({
    metadata: { labels: { 'orion/protect': 'true' } },
    spec: { imageVolumes: { failover: automaticFailover } },
    status: { revision: 1 },
  });
  expect(lab.run({ kind: 'app.protect', name: 'shop' })).toMatchObject({ changes: [] });
});

test('a pasted file replaces that of the CLI', () => {
  const name = 'pasted-compose-shop';
  const lab = labWith(shop({ db: '1' }), { kind: 'setting.put', name, data: 'started' });
  const values = { secrets: [], settings: [{ name, data: 'pasted', isGenerated: false }] };
  const apply = applying('shop', { db: {} });
  assert(apply.kind === 'manifest.apply', 'it applies a manifest');
  expect(lab.refusal({ ...apply, values })).toBeUndefined();
  expect(lab.state.settings.get(name)?.metadata.owner).toBe('shop');
});
