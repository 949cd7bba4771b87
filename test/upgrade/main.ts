// Tests the upgrade from each release: from 0.1.0 under load (run.ts), and from 0.2.0 with every kind of data (installed.ts).
//   npm run test:upgrade -- [--pairs N]
// Prints "N passed, N failed", and exits with status 1 after a failure.
//
// A shallow clone lacks the releases. This build then replaces itself, which only tests a rolling restart, and the upgrades are
// reported as skipped.

import { parseArgs } from 'node:util';
import { buildOf, currentBuild, isInHistory, releasedCommit } from '../released/build.ts';
import { runInstalledUpgrade } from './installed.ts';
import { comparePace } from './pace.ts';
import { runUpgrade } from './run.ts';

const { values } = parseArgs({
  options: {
    /** Rounds in which the writes per second of both builds are measured; 0 measures none. */
    pairs: { type: 'string', default: '5' },
  },
});
const pairs = Number(values.pairs);
const write = (line: string): boolean => process.stdout.write(`${line}\n`);
const startedMs = performance.now();
const seconds = (): number => Math.round((performance.now() - startedMs) / 1_000);

const isThere = isInHistory(releasedCommit);
const released = isThere ? await buildOf(releasedCommit) : currentBuild;
if (isThere) write(`the release ${releasedCommit.slice(0, 7)} is built (${seconds()} s)`);

const { writes, longestGapMs, ...first } = await runUpgrade(released, write);
const second = await runInstalledUpgrade();
write(`the installed cluster of 0.2.0: ${second.passed} checks passed (${seconds()} s)`);
const passed = first.passed + second.passed;
const failures = [...first.failures, ...second.failures];
const skipped = [...first.skipped, ...second.skipped];
if (!isThere) {
  skipped.push(`the release: the git history does not contain ${releasedCommit} (git fetch --unshallow)`);
}
write(`${writes} writes during the upgrade, at most ${longestGapMs} ms between two of them`);
if (isThere && pairs > 0) {
  const { before, after } = await comparePace({ before: released, after: currentBuild, pairs });
  const ratio = (after / before).toFixed(2);
  write(`writes per second: ${before} before, ${after} after, ratio ${ratio} (medians of ${pairs} pairs)`);
}
for (const what of skipped) write(`skipped: ${what}`);
for (const failure of failures) write(`failed: ${failure}`);
write(`done in ${seconds()} s`);
write(`${passed} passed, ${failures.length} failed`);
process.exit(failures.length === 0 ? 0 : 1);
