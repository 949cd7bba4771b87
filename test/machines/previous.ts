// Installed clusters of earlier releases get this build while their apps are in use: the scenarios `previous` and `older`.

import assert from 'node:assert/strict';
import { supportedLevel } from '../../src/model/level.ts';
import { version } from '../../src/model/version.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { until } from '../e2e/until.ts';
import { olderRelease, previousRelease, type Release, releasedLevels } from '../released/build.ts';
import { startApp, visitApp } from './compose-app.ts';
import { first, importDatabaseImage, migrate, onAll, second, third, untilDoctorIsContent } from './fleet.ts';
import { assertFormerAppsStartAgain, assertFormerAppsWork, startFormerApps } from './former-defaults.ts';
import { control } from './machine.ts';
import { installLineIn, releaseFile } from './release-install.ts';
import { installed, startSteady, underLoad } from './release-upgrade.ts';
import type { Scenario } from './scenarios.ts';
import { supplyInstaller, supplyReleaseFiles } from './supplies.ts';
import * as ledger from './volume.ts';

const untilLevel = (wanted: number): Promise<unknown> =>
  until(`the cluster has level ${wanted}`, async () => {
    const { level } = JSON.parse(await first.type('orion cluster status -o json')) as ClusterView;
    return level?.active === wanted;
  });

const processesOfReplicas = (): Promise<string[]> =>
  onAll((machine) => machine.root(`pgrep -f '[c]reateServer'; podman ps --format '{{.ID}} {{.Pid}}' | sort`));

const stepsToInstall = (release: Release): ReturnType<Scenario> => ({
  [`release ${release} is installed`]: async () => {
    await Promise.all([supplyInstaller(release), supplyReleaseFiles()]);
    await control('wipe', '1', '2', '3');
    await control('up', '1', '2', '3');
    await onAll(importDatabaseImage);
    const founded = await first.type(`/share/${release}/*.run cluster init`);
    await third.type(installLineIn(await second.type(installLineIn(founded))));
    await untilLevel(releasedLevels[release]);
  },

  'it runs a process on each machine, a Compose app, and PostgreSQL with automatic failover': async () => {
    await startSteady();
    await startApp();
    await ledger.start();
  },
});

export const older: Scenario = () => ({
  ...stepsToInstall(olderRelease),

  'upgrade --cluster leaves every machine at its build, and says why': async () => {
    const before = [await installed(), await processesOfReplicas()];
    const { isOk, stderr } = await underLoad(() =>
      first.attempt(`orion upgrade --cluster ${releaseFile('tar.gz')}`),
    );
    assert.equal(isOk, false);
    assert.match(stderr, /journalctl -u orion-upgrade.*it runs \S+ again/);
    const journals = await onAll((machine) => machine.root('journalctl -u orion-upgrade'));
    assert.ok(
      journals.join().includes(`Upgrade the cluster to orion ${previousRelease} first`),
      journals.join(),
    );
    assert.deepEqual([await installed(), await processesOfReplicas()], before);
    await untilLevel(releasedLevels[olderRelease]);
    await ledger.ledgerWriter.assertNothingLost();
  },

  'a migration of one peer and two joins lose no row': async () => {
    const rows = await visitApp(first);
    await migrate(releaseFile('run'));
    await untilLevel(supportedLevel);
    for (const path of (await installed()).join('\n').split('\n')) assert.ok(path.includes(version), path);
    await ledger.ledgerWriter.assertNothingLost();
    assert.ok((await visitApp(third)) > rows, 'the app has kept its rows');
  },
});

export const previous: Scenario = () => ({
  ...stepsToInstall(previousRelease),

  'it runs apps that call each other by name, a portless container, a mount in /srv and a process':
    startFormerApps,

  'upgrade --cluster fails no request, restarts no replica, and loses no row': async () => {
    const before = await processesOfReplicas();
    const rows = await visitApp(first);
    await underLoad(async () => {
      process.stdout.write(`${await first.type(`orion upgrade --cluster ${releaseFile('tar.gz')} 2>&1`)}\n`);
      await untilLevel(supportedLevel);
      await onAll((machine) => machine.attempt('orion doctor --fix'));
      await untilDoctorIsContent();
    });
    for (const path of (await installed()).join('\n').split('\n')) assert.ok(path.includes(version), path);
    await ledger.ledgerWriter.assertNothingLost();
    assert.ok((await visitApp(third)) > rows, 'the app has kept its rows');
    assert.deepEqual(await processesOfReplicas(), before);
    await assertFormerAppsWork(1);
  },

  'those apps also work after their unchanged files are started again, and after a restart':
    assertFormerAppsStartAgain,

  'after a pulled plug, the database fails over, and the app returns with its machine': async () => {
    const rows = await visitApp(first);
    await ledger.assertFailsOver(() => second.power('pull'));
    await second.power('up');
    await ledger.assertSetAside();
    assert.ok((await visitApp(first)) > rows, 'the app has kept its rows');
  },
});
