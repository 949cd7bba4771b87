// All apps go from Compose to a cluster of three machines, and through its events together. After each event, every app must pass its
// integrity checks and have exactly its data. It then gets more.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { until } from '../e2e/until.ts';
import { dataOf, first, formCluster, onAll, provision, second, third } from '../machines/fleet.ts';
import { control, type Machine, share } from '../machines/machine.ts';
import type { Steps } from '../machines/steps.ts';
import { systemRestic } from '../volumes/backup-tools.ts';
import type { RealApp } from './app.ts';
import { apps, forAllApps } from './apps.ts';
import { installDocker } from './lab.ts';
import { Ledger } from './ledger.ts';
import { ComposeProject, orionSite } from './sites.ts';

const statusOf = async ({ name }: RealApp): Promise<AppView['status']> =>
  (JSON.parse(await first.type(`orion get app ${name} -o json`)) as AppView).status;

async function startCluster(): Promise<void> {
  cpSync(systemRestic ?? assert.fail('restic is not installed'), join(share, 'restic'), {
    dereference: true,
  });
  await provision('current');
  await onAll(async (machine) => {
    await installDocker(machine, [dataOf(machine)]);
    await machine.root('cp /share/restic /usr/bin/');
  });
  await formCluster();
  const manifest = {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: 'backups' },
    spec: { backupTargets: [{ name: 'nas', repository: '/nas/orion', password: 'restic-key' }] },
  };
  await first.root('rm -rf /nas/*');
  await first.type('printf restic | orion secret set restic-key -f -');
  await first.type(`echo '${JSON.stringify(manifest)}' | orion apply -f -`);
}

/** The app must run on one of `candidates`. */
const untilSurvives = (app: RealApp, candidates: readonly Machine[]): Promise<unknown> =>
  until(`${app.name} would survive the loss of its machine`, async () => {
    const status = await statusOf(app);
    const isPlaced = candidates.some(({ name }) => status.nodes.join() === name);
    assert.ok(isPlaced && status.survives === 'yes', JSON.stringify(status));
    return true;
  });

export function journey(): Steps {
  let ledger = new Ledger();
  let backedUp = ledger;

  /** The first machine is never lost. */
  const assertIntact = (): Promise<void> =>
    forAllApps((app) => ledger.assertIntact(app, orionSite(first, app)));
  const writeBatch = (batch: string): Promise<void> =>
    forAllApps((app) => ledger.write(app, orionSite(first, app), batch));

  return {
    'three machines with Docker, and a target for backups': startCluster,

    'the apps run under Compose, and get data': () =>
      forAllApps(async (app) => {
        const project = new ComposeProject(second, app);
        await project.create();
        await project.compose('up -d');
        await ledger.begin(app, project, 'compose');
        await ledger.assertIntact(app, project);
      }),

    'after `docker compose stop`, --protect takes them over': async () => {
      await forAllApps((app) => new ComposeProject(second, app).compose('stop'));
      await forAllApps(async ({ name }) => {
        const output = await second.type(
          `cd ${name} && orion start compose.yaml --protect --yes --timeout 10m 2>&1`,
        );
        assert.match(output, new RegExp(`^${name} survives the loss of ${second.name}.* by itself`, 'm'));
      });
      await forAllApps((app) => new ComposeProject(second, app).compose('down'));
      await assertIntact();
    },

    'a move loses no write': async () => {
      await writeBatch('protected');
      await forAllApps(({ name }) => first.type(`orion volume move app/${name} ${third.name}`));
      await assertIntact();
      for (const app of apps) await untilSurvives(app, [third]);
    },

    'a switch that is off for 30 s restarts nothing': async () => {
      const starts = (): Promise<string> =>
        third.root(`docker inspect -f '{{.Name}} {{.State.StartedAt}}' $(docker ps -q) | sort`);
      const before = await starts();
      await control('lan', 'ip', 'link', 'set', 'br0', 'down');
      await sleep(30_000);
      await control('lan', 'ip', 'link', 'set', 'br0', 'up');
      for (const app of apps) await untilSurvives(app, [third]);
      await assertIntact();
      assert.equal(await starts(), before);
    },

    'after a pulled plug, they continue from their copies without a command': async () => {
      await writeBatch('moved');
      // In place of the minute between two copies. The programs are running, so they start with their crash recovery.
      await forAllApps(({ name }) => first.type(`orion volume copy app/${name}`));
      await third.power('pull');
      await assertIntact();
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
