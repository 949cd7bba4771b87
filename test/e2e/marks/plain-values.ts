// Passes a marked password in plain text through every field that can have one. Only developers may read them.

import { join } from 'node:path';
import type { OrionClient } from '../../../src/client/index.ts';
import { madeDirectory } from '../../made-directory.ts';
import type { Cluster } from '../cluster.ts';
import type { Receipt } from './marks.ts';
import { isDeveloper, manifestOf, program, type Scene } from './scene.ts';

export async function markPlainValues(scene: Scene, admin: OrionClient, cluster: Cluster): Promise<void> {
  const isAllowed = (receipt: Receipt): boolean =>
    isDeveloper(receipt) && !receipt.what.includes('/assistant/');
  const inKind =
    (plural: string) =>
    (name: string): string =>
      scene.mark(`${name}, in plain text`, isAllowed, [`developer: get /api/${plural}/{name}`]);
  const [inService, inJob, inRoute] = [inKind('services'), inKind('jobs'), inKind('routes')];
  const logs = 'developer: get /api/services/{name}/logs';
  // Nothing shows that these are passwords, so the receiver of logs and a developer's assistant get them.
  const unnamed = (name: string): string =>
    scene.mark(name, (one) => isDeveloper(one) || one.who === 'otlp', [logs]);
  const named = (name: string): string => scene.mark(name, isAllowed, [logs]);
  const printing = (name: string, end: string): object => ({
    ...program(name, `echo "$NOTE $DB_PASSWORD $DATABASE $2"; cat $FILE; ${end}`),
    args: ['sh', '--requirepass', named(`an option of ${name}`)],
    env: {
      NOTE: unnamed(`a variable of ${name}`),
      DB_PASSWORD: named(`a password of ${name}`),
      DATABASE: `postgres://app:${named(`the password in a URL of ${name}`)}@db/app`,
      FILE: `${cluster.directory}/${name}.conf`,
    },
    files: [{ setting: 'printed-file', path: `${cluster.directory}/${name}.conf` }],
  });
  await admin.putSetting('printed-file', `${unnamed('a file that is printed')}\n`);
  const request = {
    url: `http://127.0.0.1:1/${inService('the URL of a hook')}`,
    headers: { 'X-Key': inService('a header of a hook') },
    body: inService('the body of a hook'),
  };
  // No node has an engine, so these containers only wait.
  const container = {
    name: 'container',
    image: 'localhost/none:1',
    command: ['run', inService('a command')],
    args: [inService('an argument')],
    env: {
      ANY: inService('a variable'),
      MIXED: `${inService('a variable with a secret')}\${secrets.hooked}`,
    },
    container: {
      labels: { auth: inService('a label') },
      shares: [{ type: 'cifs', device: '//nas/a', target: '/a', options: `pass=${inService('a share')}` }],
    },
    ports: [{ name: 'http', target: 80 }],
    metrics: { port: 'http', path: `/metrics?key=${inService('the query of metrics')}` },
    mounts: [{ volume: 'tested', target: '/data' }],
    health: {
      ready: { command: ['check', inService('the command of a check')] },
      live: {
        http: `/?key=${inService('the query of a check')}`,
        headers: { 'X-Key': inService('a header of a check') },
      },
    },
    hooks: {
      beforeStart: [{ command: ['hook', inService('the command of a hook')] }],
      onFailure: [{ http: request }],
    },
  };
  await admin.putSecret(
    'reserved',
    scene.mark(
      'a reserved secret that is printed',
      ({ who, what }) => who === 'admin' && /logs$|sheet$|ejection$/.test(what),
      ['admin: get /api/services/{name}/logs'],
    ),
  );
  const backupTargets = [
    { name: 'plain', repository: madeDirectory(join(cluster.directory, 'plain')), password: 'reserved' },
  ];
  const test = { command: ['test', inKind('volumes')('the command of a restore test')] };
  const spec = {
    services: [
      container,
      program('reserving', 'echo printed $SECRET; exec sleep 3600', {
        env: { SECRET: '${secrets.reserved}' },
      }),
      printing('printing', 'exec sleep 3600'),
      printing('replaced', 'exec sleep 3600'),
      { ...printing('failing', 'exit 1'), restart: 'never' },
    ],
    jobs: [
      {
        ...program('plain-job', `true ${inJob('the script of a job')}`),
        env: { ANY: inJob('a variable of a job') },
      },
    ],
    backupTargets,
    volumes: [{ name: 'tested', backup: { to: 'main', test } }],
    routes: [
      {
        host: 'plain.lan',
        service: 'container',
        requestHeaders: { 'X-Key': inRoute('a header of a route') },
        forwardAuth: { service: 'container', path: `/auth?key=${inRoute('the query of forwardAuth')}` },
      },
    ],
    channels: [
      {
        name: 'plain',
        webhook: `http://127.0.0.1:1/${inKind('channels')('the URL of a channel')}`,
        headers: { 'X-Key': inKind('channels')('a header of a channel') },
      },
    ],
    alerts: [
      { name: 'plain', http: `http://127.0.0.1:1/?key=${inKind('alerts')('the query of an outside check')}` },
    ],
  };
  await admin.apply(JSON.stringify(manifestOf('plain', spec)), { format: 'json' });
  await admin.runJob('plain-job', { args: [inKind('runs')('an argument of a run')] });
  for (const name of ['printing', 'replaced', 'failing']) await scene.untilLogged(name, 'postgres://');
  await scene.untilLogged('reserving', 'printed');
  await admin.restart('replaced');
  await scene.untilLogged('replaced', 'postgres://', true);
  await cluster.until('the failure is quoted', async () =>
    JSON.stringify(await admin.listAll('assignments')).includes('postgres://app:***@db'),
  );
}
