// All apps go from Compose to a cluster of three machines, and through its events together. After each event, every app must pass its
// integrity checks and have exactly its data. It then gets more.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { UpdateResult } from '../../src/model/services/update-schema.ts';
import { first, second, third } from '../machines/fleet.ts';
import { control } from '../machines/machine.ts';
import type { Steps } from '../machines/steps.ts';
import type { RealApp } from './app.ts';
import { apps, forAllApps } from './apps.ts';
import { startCluster, startMachines, statusOf, untilSurvives } from './cluster.ts';
import { gitea } from './gitea/app.ts';
import { Ledger, untilReady } from './ledger.ts';
import { ComposeProject, orionSite } from './sites.ts';
import { runningImages, updateTo } from './updates.ts';

/** Fails if a container on the third machine starts or ends during `act`. */
async function withoutRestarts(act: () => Promise<unknown>): Promise<void> {
  const starts = (): Promise<string> =>
    third.root(`docker inspect -f '{{.Name}} {{.State.StartedAt}}' $(docker ps -q) | sort`);
  const before = await starts();
  await act();
  assert.equal(await starts(), before);
}

const inPostgres = (script: string): Promise<string> => orionSite(first, gitea).exec('db', script);

/** Adds a database of 2 GB. Its rows are not compressed. */
async function growPostgres(): Promise<void> {
  const rows = `SELECT n, repeat(md5(n::text), 60) AS body FROM generate_series(1, 1000000) n`;
  const bytes = await inPostgres(`createdb -U gitea archive
    psql -U gitea -qAt archive -c "CREATE TABLE letters AS ${rows}" -c "SELECT pg_database_size('archive')"`);
  assert.ok(Number(bytes) > 2e9, bytes);
}

const addInternalNetwork = `sed -i -e 's/^  server:$/&\\n    networks: [default, backend]/' -e 's/^  db:$/&\\n    networks: [backend]/' compose.yaml
  echo 'networks: { backend: { internal: true } }' >> compose.yaml`;

/** Whether WordPress reaches Gitea by its name, and by its published port, and whether Gitea's database reaches that port. */
const connections = (): Promise<readonly boolean[]> =>
  Promise.all(
    [
      ['wordpress-web', 'gitea-server.orion'],
      ['wordpress-web', first.address],
      ['gitea-db', first.address],
    ].map(async ([client, host]) => {
      const probe = `timeout 10 bash -c ": > /dev/tcp/${host}/3000" && echo open || echo closed`;
      return (await first.type(`orion exec ${client} -- sh -c '${probe}'`)).includes('open');
    }),
  );

export function journey(): Steps {
  let ledger = new Ledger();
  let backedUp = ledger;
  let beforeUpdate = ledger;
  const earlierImages = new Map<RealApp, readonly string[]>();

  /** The first machine is never lost. */
  const assertIntact = (): Promise<void> =>
    forAllApps((app) => ledger.assertIntact(app, orionSite(first, app)));
  const writeBatch = (batch: string): Promise<void> =>
    forAllApps((app) => ledger.write(app, orionSite(first, app), batch));

  return {
    'three machines with Docker, and a target for backups': () => startMachines().then(startCluster),

    'the apps run under Compose, and get data': () =>
      forAllApps(async (app) => {
        const project = new ComposeProject(second, app);
        await project.create();
        if (app === gitea) await second.root(`cd /home/tester/gitea; ${addInternalNetwork}`);
        await project.compose('up -d');
        await ledger.begin(app, project, 'compose');
        await ledger.assertIntact(app, project);
      }),

    'after `docker compose stop`, --protect takes them over': async () => {
      await forAllApps((app) => new ComposeProject(second, app).compose('stop'));
      await forAllApps(async ({ name }) => {
        const output = await second.type(`cd ${name} && orion start compose.yaml --yes --timeout 10m 2>&1`);
        assert.match(output, new RegExp(`^${name} survives the loss of ${second.name}.* by itself`, 'm'));
      });
      await forAllApps((app) => new ComposeProject(second, app).compose('down'));
      await assertIntact();
    },

    'they are isolated as their networks say': async () => {
      assert.deepEqual(await connections(), [false, true, false]);
      await assertIntact();
    },

    'a move loses no write': async () => {
      await writeBatch('protected');
      await forAllApps(({ name }) => first.type(`orion volume move app/${name} ${third.name}`));
      await assertIntact();
      for (const app of apps) await untilSurvives(app, [third]);
    },

    'a switch that is off for 30 s restarts nothing': () =>
      withoutRestarts(async () => {
        await control('lan', 'ip', 'link', 'set', 'br0', 'down');
        await sleep(30_000);
        await control('lan', 'ip', 'link', 'set', 'br0', 'up');
        for (const app of apps) await untilSurvives(app, [third]);
        await assertIntact();
      }),

    'each app passes its rehearsal on another machine, and does not notice': () =>
      withoutRestarts(async () => {
        await first.type('orion rehearse --apps');
        await forAllApps(async (app) => {
          const { rehearsal } = await statusOf(app);
          assert.equal(rehearsal?.result, 'passed');
          assert.notEqual(rehearsal.node, third.name);
        });
        await assertIntact();
      }),

    'the trial rejects a version that refuses the data': () =>
      withoutRestarts(async () => {
        await forAllApps(async (app) => {
          if (app.incompatible === undefined) return;
          const { isOk, stdout, stderr } = await updateTo(first, app, app.incompatible.file);
          assert.ok(!isOk, stdout);
          assert.match(stderr, app.incompatible.refusal);
          assert.equal((JSON.parse(stdout) as UpdateResult).outcome, 'rejected');
        });
        await assertIntact();
      }),

    'every good update passes its trial, also with a PostgreSQL of 2 GB': async () => {
      await growPostgres();
      await writeBatch('before-update');
      beforeUpdate = ledger.copy();
      await forAllApps(async (app) => {
        if (app.update === undefined) return;
        earlierImages.set(app, await runningImages([third], app));
        const { isOk, stdout, stderr } = await updateTo(first, app, app.update);
        assert.ok(isOk, stdout + stderr);
        assert.notDeepEqual(await runningImages([third], app), earlierImages.get(app));
      });
      await assertIntact();
    },

    'an edit keeps the new version': async () => {
      await forAllApps(async (app) => {
        if (app.update === undefined) return;
        const images = await runningImages([third], app);
        const output = await second.type(`cd ${app.name}
          sed -i '0,/^    image:/s//    ulimits: { nofile: 8192 }\\n&/' compose.yaml
          orion start compose.yaml --timeout 10m 2>&1`);
        assert.match(output, /configured|updated/);
        await untilReady(app, orionSite(first, app));
        assert.deepEqual(await runningImages([third], app), images);
      });
      await assertIntact();
    },

    'after a pulled plug, they continue from their copies without a command': async () => {
      await writeBatch('moved');
      // In place of the minute between two copies. The programs are running, so they start with their crash recovery.
      await forAllApps(({ name }) => first.type(`orion volume copy app/${name}`));
      await third.power('pull');
      await assertIntact();
    },

    'an undo brings back the version and the data from before the update': async () => {
      await forAllApps(async (app) => {
        if (app.update === undefined) return;
        const undo = (): Promise<string> =>
          first.type(`orion rollout undo app/${app.name} --with-data --yes --wait --timeout 10m`);
        // The first undo takes back the edit, unless that has kept no data.
        await undo();
        if (!isDeepStrictEqual(await runningImages([first, second], app), earlierImages.get(app)))
          await undo();
        ledger.revert(app, beforeUpdate);
        assert.deepEqual(await runningImages([first, second], app), earlierImages.get(app));
      });
      await assertIntact();
      assert.equal(
        await inPostgres(`psql -U gitea -At archive -c 'SELECT count(*) FROM letters'`),
        '1000000',
      );
      // The remaining steps would only take longer with it.
      await inPostgres('dropdb -U gitea archive');
    },

    'the lost machine returns with its old data, which changes nothing': async () => {
      await writeBatch('failed-over');
      await third.power('up');
      for (const app of apps) await untilSurvives(app, [first, second]);
      await assertIntact();
    },

    'a backup leaves them intact': async () => {
      await forAllApps(({ name }) => first.type(`orion volume backup app/${name}`));
      backedUp = ledger.copy();
      await writeBatch('after-backup');
      await assertIntact();
    },

    'each app passes its restore test': () =>
      forAllApps(({ name }) => first.type(`orion volume test app/${name}`)),

    'a restore brings back the data of the backup, and nothing newer': async () => {
      await forAllApps(({ name }) => first.type(`orion volume restore app/${name}`));
      ledger = backedUp;
      await assertIntact();
    },

    'the restored apps take writes': async () => {
      await writeBatch('restored');
      await assertIntact();
    },
  };
}
