// Synchronous volumes on real kernels (guest.ts), under writes:
//   node dist/test/sync/main.js [--upgrade] [--life] [--faults N] [--seed N]
// `--upgrade` starts with the previous release, and plays upgrade.ts. `--life` plays life.ts, and `--faults` as many of faults.ts.
// It needs root, and `.ci/install drbd podman postgres restic uml`.
// Ends with a line "N passed, N failed", and exits with status 1 after a failure.

import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import { Prng } from '../../src/lib/prng.ts';
import { buildOf, currentBuild, previousRelease, releasedCommits } from '../released/build.ts';
import { randomFaults } from './faults.ts';
import { enterNamespaces, Fleet, type Step } from './fleet.ts';
import { life } from './life.ts';
import { upgrade } from './upgrade.ts';

const { values } = parseArgs({
  options: {
    upgrade: { type: 'boolean', default: false },
    life: { type: 'boolean' },
    faults: { type: 'string', default: '0' },
    seed: { type: 'string', default: String(randomInt(2 ** 31)) },
  },
});
const build = values.upgrade ? await buildOf(releasedCommits[previousRelease]) : currentBuild;
await enterNamespaces();
const write = (line: string): boolean => process.stdout.write(`${line}\n`);

const fleet = await Fleet.start(build);
write(`seed ${values.seed}, logs in ${fleet.cluster.directory}/logs`);
const steps: readonly Step[] = [
  ['the app starts, and gets its mirrors', () => fleet.startApp()],
  ...(values.upgrade ? upgrade(fleet) : []),
  ...randomFaults(fleet, Number(values.faults), new Prng(Number(values.seed))),
  ...(values.life === true ? Object.entries(life(fleet)) : []),
];
const counts = { passed: 0, failed: 0 };
for (const [name, step] of steps) {
  const startedMs = performance.now();
  const failure = await step()
    .then(() => fleet.assertNothingLost())
    .then(() => undefined, messageOf);
  const seconds = Math.round((performance.now() - startedMs) / 1_000);
  write(`${name} (${seconds} s): ${failure === undefined ? 'passed' : `failed: ${failure}`}`);
  counts[failure === undefined ? 'passed' : 'failed'] += 1;
  if (failure === undefined) continue;
  write(await fleet.orion('get events').catch(messageOf));
  // A run is long, so it goes on if the cluster recovers.
  const isHealed = await fleet
    .heal()
    .then(() => fleet.assertNothingLost())
    .then(
      () => true,
      () => false,
    );
  if (!isHealed) break;
}
write(fleet.summary());
await fleet.stop({ keepsLogs: counts.failed > 0 });
write(`${counts.passed} passed, ${counts.failed} failed`);
process.exit(counts.failed === 0 ? 0 : 1);
