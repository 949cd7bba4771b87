// What the summary of an import marks, and how it groups its notes.

import { expect, test } from 'vitest';
import { Findings, ServiceDraft, summaryOf } from '../../src/importing/draft.ts';
import { appOf } from './compose-app.ts';

test('similar notes share a line, and edits come last', () => {
  const findings = new Findings();
  findings.todo('Store a-1: orion secret set a-1');
  findings.todo('Store a-2: orion secret set a-2');
  for (const name of ['data', 'logs']) findings.say(`The volume ${name} is new.`);
  const services = ['a', 'b', 'c', 'd', 'e'].map((name) => {
    const service = new ServiceDraft(name);
    service.say('It restarts.');
    service.say(`/srv/${name} is not uploaded.`);
    return service;
  });
  expect(summaryOf({ name: 'app', directory: '/', services, notes: findings.all })).toEqual([
    'The volume data is new. (Likewise for logs.)',
    'a, b, c and 2 more: It restarts.',
    'a: /srv/a is not uploaded. (Likewise for /srv/b, /srv/c, /srv/d, /srv/e, in 4 services.)',
    'EDIT: Store a-1: orion secret set a-1',
    'EDIT: Store a-2: orion secret set a-2',
  ]);
});

const volumes = ['/var/run/docker.sock:/var/run/docker.sock'];

const editsOf = (service: object): readonly string[] =>
  appOf({ tool: service, db: { container_name: 'shop_db' }, proxy: { volumes } }).edits;

test.each<[object, string]>([
  [{ image: 'containrrr/watchtower:1', command: '--http-api-update', volumes }, 'replaces containers'],
  [{ image: 'pyouroboros/ouroboros', environment: ['DOCKER_HOST=tcp://proxy:2375'] }, 'replaces containers'],
  [{ image: 'ghcr.io/nextcloud-releases/all-in-one:latest', volumes }, 'manual installation'],
  [
    { image: 'nas.local/aio', container_name: 'nextcloud-aio-mastercontainer', volumes },
    'manual installation',
  ],
  [{ command: 'daemon -f label=com.docker.compose.project=app', volumes }, 'com.docker.compose.project'],
  [{ labels: ['ofelia.job-exec.dump.container=shop_db'], volumes }, 'shop_db'],
  [{ command: ['sh', '-c', 'docker exec -i app-proxy-1 reload'], volumes }, 'app-proxy-1'],
  [{ image: 'postgres:17', environment: ['POSTGRES_PASSWORD=$UNSET'] }, 'POSTGRES_PASSWORD is empty'],
])('%j is known to fail', (service, problem) => {
  expect(editsOf(service)).toEqual([expect.stringContaining(problem)]);
});

test.each<object>([
  { image: 'portainer/portainer-ce', volumes },
  { image: 'containrrr/watchtower', command: '--monitor-only', volumes },
  { environment: ['DB_HOST=shop_db', 'CONTAINERS=1'], volumes },
  { environment: ['DB_CONTAINER=shop_db'] },
  { image: 'mariadb', environment: ['MARIADB_ROOT_PASSWORD=', 'MARIADB_RANDOM_ROOT_PASSWORD=1'] },
])('%j needs no edit', (service) => {
  expect(editsOf(service)).toEqual([]);
});
