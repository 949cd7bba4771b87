// Runs seeds of the simulation of synchronous volumes, and prints the numbers of faults and promotions.
//   npm run sim:mirrors -- --seeds 500 --from 1
//   npm run sim:mirrors -- --seed 17             one run, with its trace

import { parseArgs } from 'node:util';
import { runMirrors } from './run.ts';

const write = (line: string): boolean => process.stdout.write(`${line}\n`);

const { values } = parseArgs({
  options: { seed: { type: 'string' }, seeds: { type: 'string' }, from: { type: 'string' } },
});
const first = Number(values.seed ?? values.from ?? 1);
const count = values.seed === undefined ? Number(values.seeds ?? 100) : 1;
if (![first, count].every((one) => Number.isSafeInteger(one) && one >= 1)) {
  process.stderr.write('usage: npm run sim:mirrors -- [--seeds N] [--from SEED] | --seed N\n');
  process.exit(2);
}
let failed = 0;
const sums = new Map<string, number>();
for (let seed = first; seed < first + count; seed += 1) {
  const { failure, counts } = await runMirrors(seed, values.seed === undefined ? undefined : write);
  for (const [what, times] of counts) sums.set(what, (sums.get(what) ?? 0) + times);
  if (failure === undefined) continue;
  write(`seed ${seed} failed ${failure}`);
  failed += 1;
}
for (const what of [...sums.keys()].sort()) write(`${String(sums.get(what)).padStart(7)}  ${what}`);
write(`${count - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
