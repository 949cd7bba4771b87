// Tests the upgrade from the previous release, or from all before it:
//   npm run test:upgrade -- [--older] [--pairs N]
// 0.1.0 is upgraded under load (run.ts), and each later release with every kind of data (installed-main.ts).
// Prints "N passed, N failed", and exits with status 1 after a failure.

import { parseArgs } from 'node:util';
import {
  type Build,
  buildOf,
  currentBuild,
  isInHistory,
  previousRelease,
  type Release,
  releasedCommits,
} from '../released/build.ts';
import { canIsolate, runIsolated } from '../released/isolated.ts';
import { comparePace } from './pace.ts';
import { runUpgrade } from './run.ts';

const { values } = parseArgs({
  options: {
    older: { type: 'boolean', default: false },
    /** Rounds in which the writes per second of 0.1.0 and this build are measured. */
    pairs: { type: 'string', default: '0' },
  },
});
const pairs = Number(values.pairs);
const write = (line: string): boolean => process.stdout.write(`${line}\n`);
const seconds = (): number => Math.round(performance.now() / 1_000);
const counts = { passed: 0, failed: 0 };

/** Counts a line that begins with `passed: ` or `failed: `. */
function report(release: Release, line: string): void {
  if (line.startsWith('passed: ')) counts.passed += 1;
  if (line.startsWith('failed: ')) counts.failed += 1;
  write(line.replace(': ', `: from ${release}: `));
}

async function upgradeFirst(released: Build): Promise<void> {
  const { writes, longestGapMs } = await runUpgrade(released, (line) => report('0.1.0', line));
  write(`${writes} writes during the upgrade, at most ${longestGapMs} ms between two of them`);
  if (pairs === 0) return;
  const { before, after } = await comparePace({ before: released, after: currentBuild, pairs });
  const ratio = (after / before).toFixed(2);
  write(`writes per second: ${before} before, ${after} after, ratio ${ratio} (medians of ${pairs} pairs)`);
}

async function upgradeInstalled(release: Release): Promise<void> {
  if (!canIsolate()) return report(release, 'skipped: it needs root, unshare and ip');
  const program = new URL('installed-main.js', import.meta.url);
  if (!(await runIsolated(program, [release], (line) => report(release, line))))
    report(release, 'failed: the test has crashed');
}

const older = (Object.keys(releasedCommits) as Release[]).filter((release) => release !== previousRelease);
for (const release of values.older ? older : [previousRelease]) {
  if (!isInHistory(releasedCommits[release])) {
    report(release, 'skipped: the git history does not contain it (git fetch --unshallow)');
    continue;
  }
  const released = await buildOf(releasedCommits[release]);
  write(`the release ${release} is built (${seconds()} s)`);
  await (release === '0.1.0' ? upgradeFirst(released) : upgradeInstalled(release));
}
write(`done in ${seconds()} s`);
write(`${counts.passed} passed, ${counts.failed} failed`);
process.exit(counts.failed === 0 ? 0 : 1);
