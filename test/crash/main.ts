// Simulates a power cut at every disk operation of random scripts and of repairs, then cuts the power of a loop-mounted ext4 image.
//   npm run test:crash -- [--scripts N] [--steps N] [--cuts N] [--seed SEED]
// Counts one test for each seed of each kind of cut, and exits with status 1 after a failure.

import { parseArgs } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import { canMountImages } from '../e2e/mounts.ts';
import { crashEverywhere } from './crash.ts';
import { cutPower } from './power.ts';
import { crashInRepair } from './repair.ts';

const { values } = parseArgs({
  options: {
    scripts: { type: 'string', default: '30' },
    steps: { type: 'string', default: '40' },
    cuts: { type: 'string', default: '200' },
    seed: { type: 'string', default: '1' },
  },
});
const [scripts, steps, cuts, first] = [values.scripts, values.steps, values.cuts, values.seed].map(
  Number,
) as [number, number, number, number];
const write = (line: string): boolean => process.stdout.write(`${line}\n`);
let points = 0;
let passed = 0;
let failed = 0;

async function attempt(what: () => Promise<number>, repeat: string): Promise<void> {
  try {
    points += await what();
    passed += 1;
  } catch (error) {
    failed += 1;
    write(`${messageOf(error)}\nrepeat it: npm run test:crash -- ${repeat}`);
  }
}

const startedMs = performance.now();
for (let seed = first; seed < first + scripts; seed += 1) {
  await attempt(
    () => crashEverywhere({ seed, steps }),
    `--seed ${seed} --scripts 1 --steps ${steps} --cuts 0`,
  );
}
write(`${points} power cuts of a simulated disk`);
for (let seed = first; seed < first + scripts / 3; seed += 1) {
  await attempt(() => crashInRepair({ seed, steps }), `--seed ${seed} --scripts 1 --steps ${steps} --cuts 0`);
}
const seconds = (performance.now() - startedMs) / 1_000;
write(`${points} including power cuts during repairs, in ${seconds.toFixed(1)} s`);
if (canMountImages) {
  const cut = async (): Promise<number> => cutPower({ cuts, seed: first }).then(() => cuts);
  await attempt(cut, `--seed ${first} --scripts 0 --cuts ${cuts}`);
  write(`${cuts} power cuts of a real disk`);
} else {
  write(`skipped: ${cuts} power cuts of a real disk: cannot mount an ext4 image`);
}
write(`${points} crash points`);
write(`${passed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
