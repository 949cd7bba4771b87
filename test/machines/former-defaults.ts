// Apps that rely on what was open by default in 0.5.0. They must work after the upgrade, and after their next start.

import assert from 'node:assert/strict';
import { until } from '../e2e/until.ts';
import { first, machines, second } from './fleet.ts';
import { control } from './machine.ts';
import { importWebImage, manifestOf, serve, webImage, writeFile } from './web-image.ts';

const portlessPort = 8_093;
const container = { image: webImage, container: { pull: 'never' } };

const composeFiles = {
  broker: { mqtt: { image: webImage, environment: { TEXT: 'broker' }, expose: [8_080] } },
  sensor: { app: { image: webImage, environment: { BROKER: 'http://broker-mqtt.orion:8080/' } } },
  archive: { db: { image: webImage, environment: { TEXT: 'archive' }, expose: [8_080] } },
  unnamed: { db: { image: webImage, environment: { TEXT: 'unnamed' }, expose: [8_080] } },
};

const manifests = {
  portless: {
    ...container,
    env: { TEXT: 'portless' },
    rollout: { strategy: 'recreate' },
    command: ['sh', '-c', `PORT=${portlessPort}; ${serve}`],
  },
  films: {
    ...container,
    mounts: [{ source: '/srv/films', target: '/films' }],
    ports: [{ name: 'http', target: 8_080 }],
  },
  diary: {
    path: '/',
    command: ['sh', '-c', 'umask 077; echo started >> $ORION_VOLUME_DIARY/starts; exec sleep 99999'],
    env: { ARCHIVE: 'http://archive-db.orion:8080/' },
    mounts: [{ volume: 'diary' }],
  },
};

const services = ['broker-mqtt', 'sensor-app', 'archive-db', ...Object.keys(manifests)];

let developer = '';

/** Starts the unchanged files. `films` belongs to a developer. */
async function deploy(): Promise<void> {
  for (const name of Object.keys(composeFiles)) await first.type(`orion start former/${name}/compose.yaml`);
  for (const name of Object.keys(manifests))
    await first.type(
      `${name === 'films' ? developer : ''} orion apply -f former/${name}.json --wait --timeout 3m`,
    );
}

async function onOneMachine(act: () => Promise<void>): Promise<void> {
  const others = machines.filter((machine) => machine !== first);
  for (const { name } of others) await first.type(`orion node cordon ${name}`);
  await act();
  for (const { name } of others) await first.type(`orion node uncordon ${name}`);
}

export async function startFormerApps(): Promise<void> {
  await Promise.all(machines.map(importWebImage));
  await first.root('mkdir /srv/films; echo film > /srv/films/one');
  const token = await first.type('orion token create --role developer --name dana 2>&-');
  developer = `ORION_PEERS=https://${second.address}:6060 ORION_TOKEN=${token}`;
  for (const [name, own] of Object.entries(composeFiles))
    await writeFile(`former/${name}/compose.yaml`, { services: own });
  for (const [name, service] of Object.entries(manifests))
    await writeFile(`former/${name}.json`, manifestOf(name, { services: [{ name, ...service }] }));
  await onOneMachine(deploy);
  await assertFormerAppsWork(1);
  assert.equal(await callUnnamed(), true);
}

const callUnnamed = async (): Promise<boolean> =>
  (
    await first.attempt(
      'orion exec sensor-app -- busybox timeout 4 busybox wget -qO- http://unnamed-db.orion:8080/',
    )
  ).isOk;

/** `starts`: how often the process has started. */
export async function assertFormerAppsWork(starts: number): Promise<void> {
  const inside = (service: string, script: string): Promise<string> =>
    first.type(`${service === 'films' ? developer : ''} orion exec ${service} -- sh -c '${script}'`);
  await until('the apps of 0.5.0 work', async () => {
    const found = [
      await inside('sensor-app', 'busybox timeout 4 busybox wget -qO- $BROKER'),
      await inside('diary', 'busybox timeout 4 busybox wget -qO- $ARCHIVE'),
      await inside('diary', 'cd $ORION_VOLUME_DIARY && touch starts && wc -l < starts'),
      await inside('films', 'busybox cat /films/one'),
      await control(
        'lan',
        'curl',
        '-fsS',
        '--noproxy',
        '*',
        '-m',
        '5',
        `http://${first.address}:${portlessPort}/`,
      ),
    ];
    assert.deepEqual(found, ['broker', 'archive', String(starts), 'film', 'portless']);
    return true;
  });
}

export async function assertFormerAppsStartAgain(): Promise<void> {
  assert.match(await first.type('orion get events'), /broker-mqtt/);
  assert.equal(await callUnnamed(), false, 'a service that no other names is closed');
  await onOneMachine(async () => {
    await deploy();
    for (const name of services) await first.type(`orion restart ${name} --wait`);
  });
  await assertFormerAppsWork(2);
}
