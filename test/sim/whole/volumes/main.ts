// Runs seeds of the volume simulation, and prints how often each fault struck in each phase.
//   npm run sim:volumes -- --seeds 2250 --from 1
//   npm run sim:volumes -- --seed 17             one run, with its trace
//   npm run sim:volumes -- --leases --seeds 60   the story of leases.ts instead

import { parseArgs } from 'node:util';
import { runLeases, runVolumes } from './run.ts';
import { faults, faultText, phases, type Strike, strikes } from './strikes.ts';

const write = (line: string): boolean => process.stdout.write(`${line}\n`);

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string' },
    from: { type: 'string' },
    leases: { type: 'boolean', default: false },
  },
});
const first = Number(values.seed ?? values.from ?? 1);
const count = values.seed === undefined ? Number(values.seeds ?? strikes.length) : 1;
if (![first, count].every((one) => Number.isSafeInteger(one) && one >= 1)) {
  process.stderr.write('usage: npm run sim:volumes -- [--leases] [--seeds N] [--from SEED] | --seed N\n');
  process.exit(2);
}
let failed = 0;
const struck: Strike[] = [];
const commits = { move: 0, failover: 0, restore: 0, accept: 0 };
for (let seed = first; seed < first + count; seed += 1) {
  const result = await (values.leases ? runLeases : runVolumes)(
    seed,
    values.seed === undefined ? undefined : write,
  );
  if (result.struck !== undefined) struck.push(result.struck);
  for (const kind of ['move', 'failover', 'restore', 'accept'] as const)
    commits[kind] += result.commits[kind];
  if (result.failure === undefined) continue;
  write(
    `seed ${seed} (${result.struck && faultText(result.struck.fault)}, ${result.struck?.phase}) failed ${result.failure}`,
  );
  failed += 1;
}
if (!values.leases) write(phases.join(' '));
for (const fault of values.leases ? [] : faults) {
  const hits = phases.map((phase) => {
    const { length } = struck.filter((one) => one.fault === fault && one.phase === phase);
    return String(length).padStart(phase.length);
  });
  write(`${hits.join(' ')}  ${faultText(fault)}`);
}
write(`new epochs: ${JSON.stringify(commits)}`);
write(`${count - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
