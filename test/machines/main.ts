// Installs orion on three machines with a real systemd, and runs an Express app, PostgreSQL and a Compose app on them:
//   npm run test:machines [-- fresh | upgrade | release | previous | protect | protect-podman | everyday | firewalls | networks | getting-started | kernel] [--keep]
// Needs root, and the Debian packages debootstrap and postgresql; `kernel` also needs `.ci/install uml`.
// `--keep` leaves the machines on, for test/machines/machines.sh.
// Ends with a line "N passed, N failed", and exits with status 1 after a failure.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import { everyday } from './everyday.ts';
import { firewalls } from './firewalls.ts';
import { databasePort, machines, writerAt } from './fleet.ts';
import { gettingStarted } from './getting-started.ts';
import { kernel } from './kernel.ts';
import { control, directory, hostAddress, isContained, runContained, spawnInNetwork } from './machine.ts';
import { networks } from './networks.ts';
import { previous } from './previous.ts';
import { protect } from './protect.ts';
import { releaseGit, releaseGitRestored } from './release-git.ts';
import { releaseInstall } from './release-install.ts';
import { releaseRestore } from './release-restore.ts';
import { releaseUpgrade } from './release-upgrade.ts';
import { fresh, type Scenario, upgrade } from './scenarios.ts';
import { prepareSupplies, registryDirectory, registryPort } from './supplies.ts';
import { ledgerWriter } from './volume.ts';

const { values, positionals } = parseArgs({ options: { keep: { type: 'boolean' } }, allowPositionals: true });
if (values.keep !== true && !isContained) process.exit(await runContained());

const counts = { passed: 0, failed: 0 };
const write = (line: string): boolean => process.stdout.write(`${line}\n`);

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
  for (const [name, step] of Object.entries(scenario(writer))) {
    const startedMs = performance.now();
    const failure = await step().then(() => undefined, messageOf);
    const seconds = Math.round((performance.now() - startedMs) / 1_000);
    if (failure !== undefined) await writeJournals();
    write(`${title}: ${name} (${seconds} s): ${failure === undefined ? 'passed' : `failed: ${failure}`}`);
    counts[failure === undefined ? 'passed' : 'failed'] += 1;
    if (failure !== undefined) break;
  }
  await Promise.all([writer.stop(), ledgerWriter.stop()]);
  if (writer.acknowledged.length > 0) write(`${title}: ${writer.acknowledged.length} rows were acknowledged`);
}

async function writeJournals(): Promise<void> {
  for (const machine of machines) {
    const journal = machine.root(`journalctl -q -n 25 -o cat -u 'orion-*' | cut -c-300`);
    write(`── journal of ${machine.name}\n${await journal.catch(messageOf)}`);
  }
}

await control('build');
const isOnlyCompose =
  positionals.length > 0 &&
  positionals.every((one) => /^(previous|protect|everyday|firewalls|networks)/.test(one));
// These supply their own files.
if (['getting-started', 'kernel'].includes(positionals.join()))
  mkdirSync(registryDirectory, { recursive: true });
else await prepareSupplies({ needsReleaseAndApp: !isOnlyCompose });
// `npm ci` asks a registry only for the tarballs in its lock file.
const registry = spawnInNetwork(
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
    protect: protect('docker'),
    'protect-podman': protect('podman'),
    everyday,
    firewalls,
    networks,
    'getting-started': gettingStarted,
    kernel,
  })) {
    if (positionals.length === 0 || positionals.includes(title)) await play(title, scenario);
  }
} finally {
  registry.kill();
}
write(`${counts.passed} passed, ${counts.failed} failed`);
process.exitCode = counts.failed === 0 && counts.passed > 0 ? 0 : 1;
