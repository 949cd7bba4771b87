// Templates of Coolify, which are not valid Compose files.

import { expect, test } from 'vitest';
import { type Cluster, remoteCluster } from '../../src/importing/compose/translate/app.ts';
import { dataFactsOf } from '../../src/model/data-facts.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { applying, Lab } from '../state/lab.ts';
import { ComposeApp } from './compose-app.ts';
import { folderWith } from './folder.ts';

const cluster = remoteCluster({ isSecure: true, settings: [], volumes: [], mountSources: [] });

const appOf = (text: string, env = {}, known = cluster): ComposeApp =>
  new ComposeApp(folderWith({ 'compose.yaml': text }), { env }, known);

const template = `# slogan: A board.
# port: 3000

services:
  web:
    image: board:1
    environment: &variables
      - SERVICE_URL_BOARD
      - DB=postgres://\${SERVICE_NAME_DB}/\${DB_NAME}
      - ZONE=\${ZONE:?UTC}
    volumes:
      - files:/files
      - { type: bind, source: ./uploads, target: /uploads, is_directory: true }
      - type: bind
        source: ./board.ini
        target: /etc/board.ini
        content: "password = $SERVICE_PASSWORD_DB, home = \${HOME}"
      - type: bind
        source: ./start
        target: /start
        content: "#!/bin/sh\\necho \${1#a} $SERVICE_USER_DB"
  db:
    image: db:1
    command: --password $SERVICE_PASSWORD_DB
    environment:
      DB_NAME: \${DB_NAME:-board}
  setup:
    image: board:1
    restart: "no"
    exclude_from_hc: true
    volumes: [./board.ini:/board.ini]
`;

test('a template is read as Coolify reads it', () => {
  const app = appOf(template);
  expect(app.edits).toEqual([]);
  expect(app.routes).toMatchObject([{ host: 'board.localhost', port: 'tcp-3000' }]);
  expect(app.service('web')).toMatchObject({
    env: { DB: 'postgres://db/board', ZONE: 'UTC' },
    secrets: {
      env: { SERVICE_PASSWORD_DB: '${secrets.app-password-db}', SERVICE_USER_DB: '${secrets.app-user-db}' },
    },
    container: { substitute: ['SERVICE_PASSWORD_DB'], executable: ['/start'] },
  });
  expect(app.service('web').volumes).toContainEqual({ volume: 'app-files', target: '/files' });
  expect(app.stored.map(({ kind, data }) => [kind, data])).toEqual([
    ['secret', 'password = ${SERVICE_PASSWORD_DB}, home = ${HOME}'],
    ['setting', '#!/bin/sh\necho ${1#a} $SERVICE_USER_DB'],
    ['secret', 'password = ${SERVICE_PASSWORD_DB}, home = ${HOME}'],
  ]);
  expect(app.service('db').container?.substitute).toEqual(['SERVICE_PASSWORD_DB']);
  expect(app.service('setup')).toMatchObject({
    restart: 'never',
    secrets: { files: [{ path: '/board.ini' }] },
  });
});

test('a service with a config keeps its mounts with content', () => {
  const text = `${template}    configs: [motd]\nconfigs: { motd: { content: hello } }`;
  expect(appOf(text).service('setup')).toMatchObject({
    secrets: { files: [{ path: '/motd' }, { path: '/board.ini' }] },
  });
});

test('a template may merge a list', () => {
  const text = template.replace('      DB_NAME:', '      <<: *variables\n      DB_NAME:');
  expect(appOf(text).service('db').env).toMatchObject({ ZONE: 'UTC', DB_NAME: 'board' });
});

test.each(['${MAIL:?}', '${ADMIN_PASSWORD:?set it}', '$SERVICE_SUPABASEANON_KEY'])(
  '%s needs a value from the user',
  (value) => {
    const name = /\w+/.exec(value)?.[0] ?? '';
    const text = template.replace('${ZONE:?UTC}', value);
    expect(appOf(text).edits).toEqual([expect.stringContaining(name)]);
    expect(appOf(text, { [name]: 'x' }).edits).toEqual([]);
  },
);

test("any other file keeps Compose's errors", () => {
  const text = (fields: string): string =>
    `# Not $SERVICE_PASSWORD_DB\nservices: { web: { image: "web:$SERVICE_USER_TAG", ${fields} } }`;
  const env = { SERVICE_USER_TAG: '1' };
  expect(() => appOf(text('volumes: [files:/files]'), env)).toThrow('"files" is not defined');
  expect(() => appOf(text('user: "${ID:?1000}"'), env)).toThrow('ID is required');
});

const named = (variable: string): string => `services:
  web: { image: web, environment: ["HOST=$${variable}", "A=\${ZONE:-UTC}", "B=$ZONE"] }
  my-db: { image: db }`;

function clusterWith(web?: Partial<ServiceSpec>): Cluster {
  const lab = new Lab();
  if (web !== undefined) lab.run(applying('app', { 'app-web': web }));
  const data = dataFactsOf({ voters: 1, services: [...lab.state.services.values()], volumes: [] });
  return { ...cluster, data };
}

test('an unset SERVICE_NAME_X makes a template only if X is a service', () => {
  const webOf = (variable: string): ServiceSpec => appOf(named(variable), {}, clusterWith()).service('web');
  expect(webOf('SERVICE_NAME_PREFIX')).toMatchObject({ env: { HOST: '', B: '' }, restart: 'on-failure' });
  expect(webOf('SERVICE_NAME_MY_DB')).toMatchObject({ env: { HOST: 'my-db', B: 'UTC' }, restart: 'always' });
});

test('a template whose only sign is SERVICE_NAME_X may merge a list', () => {
  const text = `x-env: &env
  - HOST=$SERVICE_NAME_DB
services:
  db: { image: db }
  web:
    image: web
    environment:
      <<: *env
      A: b`;
  expect(appOf(text).service('web').env).toMatchObject({ HOST: 'db', A: 'b' });
});

test.each<[string, string, Partial<ServiceSpec>]>([
  ['0.4.0', '', { restart: 'always' }],
  ['0.4.0', 'restart: "no"', { restart: 'on-failure' }],
  ['a later release', '', { restart: 'on-failure' }],
  ['a later release', 'restart: "no"', { restart: 'on-failure', container: { retry: false } }],
])(
  'with another SERVICE_NAME_X, a service of %s with {%s} keeps its restart policy',
  (_, written, deployed) => {
    const text = named('SERVICE_NAME_PREFIX').replace('] }', `], ${written} }`);
    const { restart, container } = appOf(text, {}, clusterWith(deployed)).service('web');
    expect([restart, container?.retry]).toEqual([deployed.restart, deployed.container?.retry]);
  },
);
