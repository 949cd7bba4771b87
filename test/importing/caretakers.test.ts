// Watchtower and autoheal in a Compose file become orion's update policy and live checks.

import { expect, test } from 'vitest';
import type { Cluster } from '../../src/importing/compose/translate/app.ts';
import { dataFactsOf } from '../../src/model/data-facts.ts';
import type { Service } from '../../src/model/objects.ts';
import { appOf, type ComposeApp } from './compose-app.ts';

const volumes = ['/var/run/docker.sock:/var/run/docker.sock'];
const label = (name: string, value: string): object => ({
  labels: { [`com.centurylinklabs.watchtower.${name}`]: value },
});
const watchtower = (more: object = {}): object => ({ image: 'containrrr/watchtower', volumes, ...more });
const fork = (environment: object): object => watchtower({ image: 'nickfedor/watchtower:1', environment });

function clusterWith(running: ComposeApp): Cluster {
  const services = running.manifest.services.map(
    ({ name, labels, spec }) => ({ metadata: { name, labels, owner: 'app' }, spec, status: {} }) as Service,
  );
  return {
    isSecure: true,
    settings: new Set(),
    volumes: new Set(),
    mountSources: new Set(),
    localNodes: { kind: 'all' },
    data: dataFactsOf({ voters: 3, services, volumes: [] }),
  };
}

const wards = {
  plain: { container_name: 'photos' },
  on: label('enable', 'true'),
  off: label('enable', 'false'),
  scoped: label('scope', 'media'),
  watched: label('monitor-only', 'true'),
};

test.each<[string, object, string]>([
  ['no setting', watchtower(), 'plain on scoped'],
  ['--label-enable', watchtower({ command: '-ce --interval 300' }), 'on'],
  ['its variable', watchtower({ environment: { WATCHTOWER_LABEL_ENABLE: '1' } }), 'on'],
  ['names', watchtower({ command: '--cleanup -i 30 photos app-off-1 app-sc.*' }), 'plain scoped'],
  ['excluded names', watchtower({ command: ['-x', 'photos,app-on-1'] }), 'scoped'],
  ['a scope', watchtower({ command: '--scope=media' }), 'scoped'],
  ['the scope none', watchtower({ environment: { WATCHTOWER_SCOPE: 'none' } }), 'plain on'],
  ['no scope, in the fork', fork({}), 'plain on'],
  [
    'labels, in the fork',
    fork({ WATCHTOWER_ENABLE_CONTAINERS_BY_LABEL: 'a=b,com.centurylinklabs.watchtower.enable=true' }),
    'on',
  ],
  ['--monitor-only', watchtower({ command: '--monitor-only' }), ''],
  ['a cooldown', fork({ WATCHTOWER_COOLDOWN_DELAY: '3d' }), ''],
  ['a schedule that orion cannot read', watchtower({ command: ['--schedule', 'at night'] }), ''],
])('a Watchtower with %s', (_name, tool, updated) => {
  const app = appOf({ ...wards, tool });
  const automatic = Object.keys(wards).filter((title) => app.service(title).update?.mode === 'auto');
  expect([automatic.join(' '), app.manifest.services.length, app.edits]).toEqual([updated, 5, []]);
});

test.each<[object, string | undefined]>([
  [watchtower({ environment: { WATCHTOWER_SCHEDULE: '0 30 4 * * ?' } }), 'CRON_TZ=UTC 30 4 * * *'],
  [
    watchtower({ command: ['-s', '0 0 4 * * 1,3'], environment: { TZ: 'Europe/Rome' } }),
    'CRON_TZ=Europe/Rome 0 4 * * 1,3',
  ],
  [
    watchtower({ command: ['-s', '0 0 4 * *'], volumes: [...volumes, '/etc/localtime:/etc/localtime:ro'] }),
    '0 4 * * *',
  ],
  [fork({ WATCHTOWER_SCHEDULE: '0 4 * * *' }), 'CRON_TZ=UTC 0 4 * * *'],
  [watchtower({ environment: { WATCHTOWER_POLL_INTERVAL: 604_800 } }), '@every 168h'],
  [watchtower({ command: '--interval 3600' }), undefined],
])('the schedule of %j is %s', (tool, schedule) => {
  expect(appOf({ web: {}, tool }).service('web').update).toEqual({ mode: 'auto', schedule });
});

test('x-orion counts first, and an app that has run without its Watchtower does not begin to update', () => {
  const web = { 'x-orion': { update: 'off' } };
  expect(appOf({ web, tool: watchtower() }).service('web').update).toEqual({ mode: 'off' });
  const later = appOf({ web: {}, tool: watchtower() }, {}, clusterWith(appOf({ web: {} })));
  expect([later.manifest.services.length, later.service('web').update]).toEqual([1, undefined]);
});

const healthcheck = { test: ['CMD', 'true'] };
const autoheal = (environment: object = {}): object => ({
  image: 'willfarrell/autoheal',
  volumes,
  environment,
});

test.each<[object, string]>([
  [{}, 'marked'],
  [{ AUTOHEAL_CONTAINER_LABEL: 'all' }, 'plain marked own'],
  [{ AUTOHEAL_CONTAINER_LABEL: 'heal' }, 'own'],
])('autoheal with %j restarts: %s', (environment, restarted) => {
  const checked = {
    plain: { healthcheck },
    marked: { healthcheck, labels: { autoheal: 'true' } },
    own: { healthcheck, labels: { heal: 'true' } },
    declining: { healthcheck, labels: { autoheal: 'False' } },
  };
  const app = appOf({ ...checked, tool: autoheal(environment) });
  const live = Object.keys(checked).filter(
    (title) => app.service(title).health?.live?.command?.[0] === 'true',
  );
  expect(live.join(' ')).toBe(restarted);
});

test('later starts keep both without the tools, until a label declines them', () => {
  const web = { healthcheck };
  const first = appOf({ web, a: watchtower(), b: autoheal({ AUTOHEAL_CONTAINER_LABEL: 'all' }) });
  expect(appOf({ web }, {}, clusterWith(first)).service('web')).toMatchObject({
    update: { mode: 'auto' },
    health: { live: { command: ['true'] } },
  });
  const labels = { autoheal: 'false', 'com.centurylinklabs.watchtower.enable': 'false' };
  const { update, health } = appOf({ web: { ...web, labels } }, {}, clusterWith(first)).service('web');
  expect([update, health?.live]).toEqual([undefined, undefined]);
});
