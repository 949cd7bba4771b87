// An apply deletes the routes that its file no longer has, and none of another file.

import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { importLabel } from '../../src/model/import-label.ts';
import { singleManifest, withRoutesOfFile } from '../../src/model/manifest/single.ts';
import { Lab } from './lab.ts';
import { asked, responseTo, service, web } from './written.ts';

const api = service('api', '[{ name: http }]');
const to = (name: string, host = name): string =>
  `{ name: ${host}, host: ${host}.example, service: ${name} }`;
const routesIn = (lab: Lab): readonly string[] =>
  [...lab.state.table('route').values()].map(({ metadata }) => metadata.name).sort();

function labWith(...files: readonly string[]): Lab {
  const lab = new Lab();
  for (const file of files) expect(lab.run(asked('shop', file))).toMatchObject({ kind: 'applied' });
  return lab;
}

const both = `{ services: [${web}, ${api}], routes: [${to('web')}, ${to('api')}] }`;
const imported = (one: string): string => one.replace('{', `{ labels: { ${importLabel}: here },`);

test.each([
  ['one route is removed', [both, `{ services: [${web}, ${api}], routes: [${to('web')}] }`], ['web']],
  ['all are removed', [both, `{ services: [${web}, ${api}] }`], []],
  ['one goes with its service', [both, `{ services: [${web}], routes: [${to('web')}] }`], ['web']],
  ['the file is emptied', [both, '{ services: [] }'], []],
  [
    'an import renames its only service',
    [`{ services: [${imported(web)}], routes: [${to('web')}] }`, `{ services: [${imported(api)}] }`],
    [],
  ],
  [
    'each service has a file',
    [`{ services: [${web}], routes: [${to('web')}] }`, `{ services: [${api}], routes: [${to('api')}] }`],
    ['api', 'web'],
  ],
  [
    'routes have a file of their own',
    [
      both,
      `{ services: [], routes: [${to('web', 'old')}] }`,
      both,
      `{ services: [], routes: [${to('web', 'new')}] }`,
      both,
    ],
    ['api', 'new', 'web'],
  ],
  ['another file has only a volume', [both, '{ services: [], volumes: [{ name: data }] }'], ['api', 'web']],
])('the routes that remain if %s', (_, files, names) => {
  expect(routesIn(labWith(...files))).toEqual(names);
});

test('a route can get another name in one step, and the response shows the deletion', () => {
  const renamed = both.replace('name: web, host', 'name: front, host');
  expect(responseTo(labWith(both), asked('shop', renamed))).toContainEqual(['Route', 'web', 'deleted']);
});

test('an edit of one service keeps the routes, with a precondition or as the editor writes it', () => {
  const lab = labWith(both);
  const ifMatch = lab.service('web').metadata.resourceVersion;
  expect(lab.run({ ...asked('shop', `{ services: [${web}] }`), ifMatch } as CommandBody)).toMatchObject({
    kind: 'applied',
  });
  const edited = lab.service('web');
  const manifest = withRoutesOfFile(singleManifest(edited), edited, lab.state.table('route').values());
  const { spec } = manifest as { readonly spec: object };
  expect(lab.run(asked('shop', JSON.stringify(spec)))).toMatchObject({ kind: 'applied' });
  expect(routesIn(lab)).toEqual(['api', 'web']);
});

test('a route with a precondition changes alone, and stays in its file or in none', () => {
  const lab = labWith(both);
  const one = (route: string, condition: object): CommandBody => ({
    ...asked('shop', `{ routes: [${route}] }`),
    ...condition,
  });
  const ifMatch = lab.state.table('route').get('web')?.metadata.resourceVersion;
  const requests = [
    one(to('web', 'a'), { ifNoneMatch: true }),
    one(to('web', 'b'), { ifNoneMatch: true }),
    one(to('api', 'b'), { ifNoneMatch: true }),
    one(to('api', 'web'), { ifMatch }),
    one(to('web'), { ifMatch }),
  ];
  const failed = 'PRECONDITION_FAILED';
  expect(requests.map((request) => lab.refusal(request))).toEqual([
    undefined,
    undefined,
    failed,
    undefined,
    failed,
  ]);
  lab.run(asked('shop', `{ services: [${web}, ${api}] }`));
  expect(routesIn(lab)).toEqual(['a', 'b']);
  expect(new Lab(undefined, 5).refusal(one(to('web'), { ifNoneMatch: true }))).toBe('INVALID');
});

test('a route of level 5 stays until the upgrade, and then belongs to the file of its service', () => {
  const lab = new Lab(undefined, 5);
  lab.run(asked('shop', both));
  const withoutRoutes = asked('shop', `{ services: [${web}] }`);
  lab.run(withoutRoutes);
  expect(routesIn(lab)).toEqual(['api', 'web']);
  lab.raiseLevel(6);
  lab.run(withoutRoutes);
  expect(routesIn(lab)).toEqual(['api']);
});
