// Flips one bit in every region of every file, once per round.
//   npm run test:bitflip -- [--rounds N] [--seed SEED]
// Counts one test for each round and one for chunks in transit, and exits with status 1 after a failure.

import { parseArgs } from 'node:util';
import { flipBits } from './bitflip.ts';
import { flipChunks } from './chunks.ts';

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '1' }, seed: { type: 'string', default: '1' } },
});
const [rounds, first] = [Number(values.rounds), Number(values.seed)];
const write = (line: string): boolean => process.stdout.write(`${line}\n`);
const totals = new Map<string, Map<string, number>>();
let flips = 0;
let failed = 0;

for (let seed = first; seed < first + rounds; seed += 1) {
  const report = await flipBits({ seed });
  for (const failure of report.failures)
    write(`${failure}\nrepeat it: npm run test:bitflip -- --seed ${seed}`);
  flips += report.flips;
  if (report.failures.length > 0) failed += 1;
  for (const [kind, outcomes] of report.outcomes) {
    const total = totals.get(kind) ?? new Map<string, number>();
    for (const [name, count] of outcomes) total.set(name, (total.get(name) ?? 0) + count);
    totals.set(kind, total);
  }
}
const chunks = flipChunks();
flips += chunks.flips;
if (chunks.accepted > 0) failed += 1;
write(`chunk in transit: ${chunks.flips - chunks.accepted} refused; ${chunks.accepted} accepted`);
for (const [kind, outcomes] of totals) {
  const told = [...outcomes].map(([name, count]) => `${count} ${name}`);
  write(`${kind}: ${told.join('; ')}`);
}
write(`${flips} flipped bits`);
write(`${rounds + 1 - failed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
