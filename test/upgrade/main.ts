// Tests the upgrade from the previous release, with every kind of data (installed-main.ts):
//   npm run test:upgrade -- [--older] [--pairs N]
// With --older, a cluster that began under the release before that one is upgraded under load instead (run.ts).
// Prints "N passed, N failed", and exits with status 1 after a failure.

import { parseArgs } from 'node:util';
import {
  type Build,
  buildOf,
  currentBuild,
  isInHistory,
  olderRelease,
  previousRelease,
  releasedCommits,
} from '../released/build.ts';
import { canIsolate, runIsolated } from '../released/isolated.ts';
import { comparePace } from './pace.ts';
import { runUpgrade } from './run.ts';

const { values } = parseArgs({
  options: {
    older: { type: 'boolean', default: false },
    /** Rounds in which the writes per second of the previous release and this build are measured. */
    pairs: { type: 'string', default: '0' },
  },
});
const pairs = Number(values.pairs);
const write = (line: string): boolean => process.stdout.write(`${line}\n`);
const seconds = (): number => Math.round(performance.now() / 1_000);
const counts = { passed: 0, failed: 0 };

/** Counts a line that begins with `passed: ` or `failed: `. */
function report(line: string): void {
  if (line.startsWith('passed: ')) counts.passed += 1;
  if (line.startsWith('failed: ')) counts.failed += 1;
  write(line);
}

async function upgradeOlder(released: Build): Promise<void> {
  const older = await buildOf(releasedCommits[olderRelease]);
  const { writes, longestGapMs } = await runUpgrade({ older, released }, report);
  write(`${writes} writes during the upgrade, at most ${longestGapMs} ms between two of them`);
  if (pairs === 0) return;
  const { before, after } = await comparePace({ before: released, after: currentBuild, pairs });
  const ratio = (after / before).toFixed(2);
  write(`writes per second: ${before} before, ${after} after, ratio ${ratio} (medians of ${pairs} pairs)`);
}

async function upgradeInstalled(): Promise<void> {
  if (!canIsolate()) return report('skipped: it needs root, unshare and ip');
  const program = new URL('installed-main.js', import.meta.url);
  if (!(await runIsolated(program, [], report))) report('failed: the test has crashed');
}

if (isInHistory(releasedCommits[previousRelease])) {
  const released = await buildOf(releasedCommits[previousRelease]);
  write(`the release ${previousRelease} is built (${seconds()} s)`);
  await (values.older ? upgradeOlder(released) : upgradeInstalled());
} else report('skipped: the git history does not contain the release (git fetch --unshallow)');
write(`done in ${seconds()} s`);
write(`${counts.passed} passed, ${counts.failed} failed`);
process.exit(counts.failed === 0 ? 0 : 1);
