// Three apps with the shapes of Immich, Paperless and Home Assistant move from Compose to orion, and survive a pulled plug.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { type Engine, installEngines, supplyCompose } from './engines.ts';
import { first, formCluster, machines, provision, second, third } from './fleet.ts';
import { habitSteps } from './habits.ts';
import { assertLifecycleInReboot } from './lifecycle.ts';
import { control, type Machine, share } from './machine.ts';
import type { Scenario } from './scenarios.ts';

const ports = { photos: 2_283, documents: 8_000, home: 8_123 } as const;
const apps = Object.keys(ports) as readonly (keyof typeof ports)[];

async function supply(): Promise<void> {
  cpSync(join(projectRoot, 'test/machines/shapes'), join(share, 'shapes'), { recursive: true });
  await supplyCompose();
}

const request = ({ address }: Machine, app: keyof typeof ports, item = ''): Promise<string> =>
  control(
    'lan',
    'curl',
    '-fsS',
    '--noproxy',
    '*',
    '-m',
    '5',
    `http://${address}:${ports[app]}/cgi-bin/items?${item}`,
  );

/** One of `asked` must respond with exactly `items`, in its files and in its database. */
const untilHas = (app: keyof typeof ports, items: readonly string[], asked = machines): Promise<unknown> =>
  until(
    `${app} has ${items.length} items`,
    async () => {
      const text = items.toSorted().join(' ');
      assert.equal(
        await Promise.any(asked.map((machine) => request(machine, app))),
        `files: ${text}; rows: ${text}`,
      );
      return true;
    },
    400_000,
  );

const survivalOf = async (app: string): Promise<AppView['status']> =>
  (JSON.parse(await first.type(`orion get app ${app} -o json`)) as AppView).status;

/** The last line of its output that says whether the app survives. */
async function start(app: string, options: string): Promise<string> {
  const output = await second.type(`cd ~/${app} && orion start compose.yaml ${options} --timeout 10m 2>&1`);
  process.stdout.write(`${output.replaceAll(/^/gm, '    ')}\n`);
  return output.split('\n').findLast((line) => /^\S+ (survives|does not survive) /.test(line)) ?? '';
}

export const protect =
  (engine: Engine): Scenario =>
  () => {
    const socket = engine === 'docker' ? '/run/docker.sock' : '/run/podman/podman.sock';
    const compose = (app: string, words: string): Promise<string> =>
      second.root(`cd /home/tester/${app}; DOCKER_HOST=unix://${socket} /share/docker-compose ${words}`);
    const items = { photos: ['compose'], documents: ['compose'], home: ['compose'] };
    return {
      [`three machines with ${engine}`]: async () => {
        await supply();
        await provision('current');
        await installEngines(engine);
        await formCluster();
      },
      'in a reboot, a worker stops before its database, and a one-off container stays ended':
        assertLifecycleInReboot,
      'the apps run under Compose, and get data': async () => {
        await second.type('cp -R /share/shapes/. ~; cd; cp -R www photos; cp -R www documents');
        await second.root(
          'mkdir -p /srv/export /home/tester/photos/library /home/tester/photos/postgres /home/tester/documents/consume',
        );
        for (const app of apps) await compose(app, 'up -d');
        for (const app of apps) {
          const web = app === 'photos' ? 'server' : 'webserver';
          if (app !== 'home')
            await until(`${app} reaches its database and its cache`, () =>
              compose(app, `exec -T ${web} sh -c 'psql $DATABASE_URL -wl && redis-cli -h $CACHE ping'`),
            );
          await request(second, app, 'compose');
          await untilHas(app, items[app], [second]);
        }
      },
      'protection is refused while Compose runs the app': async () => {
        const { stderr } = await second.attempt('cd ~/photos && orion start compose.yaml');
        assert.match(stderr, /docker compose -p photos stop/);
        assert.equal(await first.type('orion get volumes -o name'), '');
      },
      'after `docker compose stop`, one command protects an app, and its paths show the volumes':
        async () => {
          for (const app of apps) await compose(app, 'stop');
          assert.match(await start('photos', ''), /^photos survives .* by itself/);
          assert.match(await start('documents', '--move --yes'), /^documents survives .* by itself/);
          for (const app of ['photos', 'documents'] as const) {
            await untilHas(app, items[app], [first]);
            await request(third, app, 'orion');
            items[app].push('orion');
          }
          await second.root('mountpoint /home/tester/photos/library && mountpoint /srv/export');
        },
      ...habitSteps(engine, socket),
      'an app that runs without protection says so, and loses no write when it gets it': async () => {
        assert.match(await start('home', '--no-protect'), /^home does not survive .*--protect/);
        await untilHas('home', items.home, [second]);
        const converting = start('home', '--protect --yes');
        const writing = new AbortController();
        void converting.finally(() => writing.abort()).catch(() => {});
        const acknowledged: string[] = [];
        for (let count = 0; !writing.signal.aborted; count += 1) {
          await request(second, 'home', `w${count}`).then(
            () => acknowledged.push(`w${count}`),
            () => {},
          );
        }
        assert.match(await converting, /^home survives .* by itself/);
        const [files = [], rows = []] = (await request(second, 'home'))
          .split('; ')
          .map((part) => part.split(' ').slice(1));
        assert.ok(acknowledged.length > 0);
        assert.deepEqual(
          acknowledged.filter((item) => !files.includes(item) || !rows.includes(item)),
          [],
        );
        await second.type(`orion exec home -- sh -c 'rm /config/items/w*; echo compose > /var/history.db'`);
      },
      'a later start changes nothing, and an edit of a converted path reaches the app': async () => {
        await second.root('echo late > /home/tester/home/config/late');
        for (const app of apps) {
          const output = await second.type(`cd ~/${app} && orion start compose.yaml 2>&1`);
          assert.doesNotMatch(output, / (created|updated)$/m);
          assert.doesNotMatch(output, /has changed/);
        }
        assert.equal((await second.type('orion exec home -- cat /config/late')).trim(), 'late');
      },
      'after a pulled plug, they respond elsewhere with their data, without a command': async () => {
        for (const app of apps) {
          await first.type(`orion volume copy app/${app}`); // In place of the minute between two copies.
          const { survives, nodes } = await survivalOf(app);
          assert.deepEqual({ survives, nodes }, { survives: 'yes', nodes: [second.name] });
        }
        await second.power('pull');
        await Promise.all(apps.map((app) => untilHas(app, items[app], [first, third])));
      },
    };
  };
