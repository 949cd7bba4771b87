// What orion says about strict isolation: before it takes effect, at a start, and after a refusal.

import { expect, test } from 'vitest';
import { refusalPrefixOf } from '../../src/model/network/segments.ts';
import type { IsolationNotice } from '../../src/protocol/api/isolation.ts';
import { isolationNotices } from '../../src/server/api/resources/isolation-notices.ts';
import { setIsolation, shop, start } from '../importing/isolated-cluster.ts';
import { like } from '../wording.ts';
import { applying, type Lab } from './lab.ts';
import { secure } from './roles.ts';

const messagesOf = ({ state }: Lab, wanted: IsolationNotice['kind']): readonly string[] =>
  isolationNotices(state).flatMap(({ kind, message }) => (kind === wanted ? message : []));

const blogWith = (fields: string): string => `services: { web: { image: app, ${fields} } }`;

test.for([
  ['environment: { DB: "postgres://shop-db.orion/x" }', 'the variable DB'],
  ['command: [sh, -c, "psql $$ORION_URL_SHOP_DB"]', 'its command'],
  ['environment: { DB: shop-db.orion.example.org, OTHER: shop-db }', undefined],
  ['network_mode: host, environment: { DB: shop-db.orion }', undefined],
])('a service with %s names a closed one in %s', ([fields = '', place]) => {
  const lab = secure();
  start(lab, 'shop', shop);
  start(lab, 'blog', blogWith(fields));
  expect(messagesOf(lab, 'name')).toEqual(
    place === undefined
      ? []
      : [
          like(
            `blog-web names shop-db in ${place}, but cannot reach it … same "name" … reachable: cluster …`,
          ),
        ],
  );
});

test('a shared network or an open service needs no notice', () => {
  const lab = secure();
  start(lab, 'shop', shop.replace('front: { ', 'front: { x-orion: { reachable: cluster }, '));
  const env = 'environment: { A: shop-db.orion, B: shop-front.orion }';
  const networks = 'networks: { default: {}, shop_backend: { external: true } }';
  start(lab, 'blog', `${blogWith(`${env}, networks: [default, shop_backend]`)}\n${networks}`);
  expect(messagesOf(lab, 'name')).toEqual([]);
});

test('a container from a manifest names a service in its files and dependencies', () => {
  const lab = secure();
  start(lab, 'shop', shop);
  lab.run({ kind: 'setting.put', name: 'conf', data: 'proxy_pass http://shop-front.orion;' });
  const tool = {
    runtime: 'container' as const,
    image: 'app',
    path: '/',
    app: 'tool',
    dependsOn: ['shop-db'],
  };
  lab.run(applying('tool', { tool: { ...tool, files: [{ setting: 'conf', path: '/conf' }] } }));
  expect(messagesOf(lab, 'name').toSorted()).toEqual([
    like('tool names shop-db in dependsOn …'),
    like('tool names shop-front in the setting conf …'),
  ]);
});

test.for([
  ['environment: { DB_HOST: db }', 1],
  ['environment: { UPSTREAM: "db:5432" }', 1],
  ['environment: { DB_USER: db }, depends_on: [db]', 0],
] as const)('a Compose name counts only as a host: %s', ([fields, count]) => {
  const lab = secure();
  start(lab, 'shop', shop.replace('front: { ', `front: { ${fields}, `));
  expect(messagesOf(lab, 'name')).toHaveLength(count);
});

test('separate and internal networks are explained without a refusal', () => {
  const lab = secure();
  start(lab, 'shop', shop);
  expect((['apart', 'internal', 'unpublished'] as const).flatMap((kind) => messagesOf(lab, kind))).toEqual([
    expect.stringMatching(/^no network connects shop-(front with shop-db|db with shop-front),/),
    like('all networks of shop-db are internal …'),
    like('shop-db does not publish 5432 …'),
  ]);
});

test('only running apps with several networks restart, and a refusal names both sides until it is fixed', () => {
  const lab = secure();
  setIsolation(lab, 'off');
  start(lab, 'shop', shop);
  start(lab, 'blog', blogWith('init: true'));
  expect(messagesOf(lab, 'restart')).toEqual([]);
  lab.register('a');
  lab.register('a', {
    runtimes: ['container'],
    capabilities: lab.node('a').status.capabilities?.filter((one) => one !== 'level5') ?? [],
  });
  for (const app of ['shop', 'blog']) lab.run({ kind: 'app.place', fence: lab.fence, app, node: 'a' });
  lab.place('shop-db', 0, 'a');
  const client = lab.place('blog-web', 0, 'a');
  expect(messagesOf(lab, 'node')).toEqual([like('node/a gets no isolated app … upgrade it')]);
  expect(messagesOf(lab, 'restart')).toEqual([like('app/shop restarts …')]);
  lab.register('a', { runtimes: ['container'], running: [client] });
  setIsolation(lab, 'strict');
  lab.report(client, 'running', { message: `warning: ${refusalPrefixOf('shop-db')}` });
  expect(isolationNotices(lab.state).filter(({ kind }) => kind === 'refusal')).toEqual([
    {
      kind: 'refusal',
      services: ['blog-web', 'shop-db'],
      message: like('… from blog-web to shop-db was refused … reachable: cluster …'),
    },
  ]);
  start(lab, 'shop', `${shop}x-orion: { reachable: cluster }`);
  expect(messagesOf(lab, 'refusal')).toEqual([]);
});
