// Installs orion on three machines with a real systemd, and runs an Express app, PostgreSQL and a Compose app on them:
//   npm run test:machines [-- fresh | upgrade | release | previous | protect | protect-podman | everyday | firewalls | networks | ports | access | dashboard | kernel] [--keep]
// Needs root, and the Debian packages debootstrap and postgresql; test/checks/suites.ts says what else `.ci/install` must add for a scenario.
// `--keep` leaves the machines on, for test/machines/machines.sh.
// Ends with a line "N passed, N failed", and exits with status 1 after a failure.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { access } from './access.ts';
import { dashboard } from './dashboard.ts';
import { everyday } from './everyday.ts';
import { firewalls } from './firewalls.ts';
import { databasePort, writerAt } from './fleet.ts';
import { kernel } from './kernel.ts';
import {
  control,
  directory,
  hostAddress,
  isContained,
  runContained,
  spawnInNetwork,
  stopServers,
} from './machine.ts';
import { networks } from './networks.ts';
import { ports } from './ports.ts';
import { older, previous } from './previous.ts';
import { protect } from './protect.ts';
import { releaseGit, releaseGitRestored } from './release-git.ts';
import { releaseInstall } from './release-install.ts';
import { releaseRestore } from './release-restore.ts';
import { releaseUpgrade } from './release-upgrade.ts';
import { fresh, type Scenario, upgrade } from './scenarios.ts';
import { finish, playSteps, write, writeJournals } from './steps.ts';
import { prepareSupplies, registryDirectory, registryPort } from './supplies.ts';
import { ledgerWriter } from './volume.ts';

const { values, positionals } = parseArgs({ options: { keep: { type: 'boolean' } }, allowPositionals: true });
if (values.keep !== true && !isContained) process.exit(await runContained());

/** Machines without Node. Each part continues with the cluster of the one before. */
const release: Scenario = (writer) => ({
  ...releaseInstall(writer),
  ...releaseGit(writer),
  ...releaseUpgrade(writer),
  ...releaseRestore(writer),
  ...releaseGitRestored(writer),
});

async function play(title: string, scenario: Scenario): Promise<void> {
  const writer = writerAt(databasePort);
  await playSteps(title, scenario(writer), writeJournals);
  await Promise.all([writer.stop(), ledgerWriter.stop()]);
  if (writer.acknowledged.length > 0) write(`${title}: ${writer.acknowledged.length} rows were acknowledged`);
}

await control('build');
const isOnlyCompose =
  positionals.length > 0 &&
  positionals.every((one) =>
    /^(previous|older|protect|everyday|firewalls|networks|ports|access|dashboard)/.test(one),
  );
// It supplies its own files.
if (positionals.join() === 'kernel') mkdirSync(registryDirectory, { recursive: true });
else await prepareSupplies({ needsReleaseAndApp: !isOnlyCompose });
// `npm ci` asks a registry only for the tarballs in its lock file.
spawnInNetwork(
  join(directory, 'base/bin/busybox'),
  'httpd',
  '-f',
  '-p',
  `${hostAddress}:${registryPort}`,
  '-h',
  registryDirectory,
);
try {
  for (const [title, scenario] of Object.entries({
    fresh,
    upgrade,
    release,
    previous,
    older,
    protect: protect('docker'),
    'protect-podman': protect('podman'),
    everyday,
    firewalls,
    networks,
    ports,
    access,
    dashboard,
    kernel,
  })) {
    if (positionals.length === 0 || positionals.includes(title)) await play(title, scenario);
  }
} finally {
  stopServers();
}
finish();
