// Runs the simulation of whole peers. Exits with status 1 after a failure, or if a long run misses one of the rare situations.
// Each seed has two runs: `peers` (run.ts) and `apps` (apps/run.ts).
//   npm run sim:whole -- --seeds N [--from SEED]           N seeds
//   npm run sim:whole -- --only apps --seed N --verbose    repeats one run and prints every step

import { parseArgs } from 'node:util';
import { runApps } from './apps/run.ts';
import { appRegressionSeeds, wholeRegressionSeeds } from './regressions.ts';
import { runWhole } from './run.ts';
import { Situations } from './situations.ts';

const scenarios = [
  { name: 'peers', run: runWhole, regressionSeeds: wholeRegressionSeeds },
  { name: 'apps', run: runApps, regressionSeeds: appRegressionSeeds },
];

const usage =
  'usage: npm run sim:whole -- [--only peers|apps] [--seeds N] [--from SEED] | --seed N [--verbose]\n';

interface Order {
  readonly chosen: typeof scenarios;
  readonly from: number;
  readonly seeds: number;
  /** Seeds that once failed come first. */
  readonly regressions: boolean;
  readonly verbose: boolean;
}

/** A run of so many seeds meets every situation. */
const longRun = 1_000;

const write = (line: string): boolean => process.stdout.write(`${line}\n`);

const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 1;

/** `undefined` when the command line says nothing that can be done. */
function parseOrder(argv: readonly string[]): Order | undefined {
  const options = {
    seeds: { type: 'string' },
    only: { type: 'string' },
    from: { type: 'string' },
    seed: { type: 'string' },
    verbose: { type: 'boolean' },
  } as const;
  try {
    const { values } = parseArgs({ args: [...argv], options });
    const from = Number(values.seed ?? values.from ?? 1);
    const seeds = Number(values.seed === undefined ? (values.seeds ?? 200) : 1);
    const regressions = values.seed === undefined && values.from === undefined;
    const verbose = values.verbose === true;
    const chosen = scenarios.filter(({ name }) => name === (values.only ?? name));
    return isCount(from) && isCount(seeds) && chosen.length > 0
      ? { chosen, from, seeds, regressions, verbose }
      : undefined;
  } catch {
    return undefined; // an option that does not exist
  }
}

async function runOrder(order: Order): Promise<number> {
  const situations = new Situations();
  const startedMs = performance.now();
  let messages = 0;
  let ran = 0;
  let failed = 0;
  const seeds = Array.from({ length: order.seeds }, (_, i) => order.from + i);
  for (const { name, run, regressionSeeds } of order.chosen) {
    for (const seed of new Set([...(order.regressions ? regressionSeeds : []), ...seeds])) {
      ran += 1;
      const result = await run(seed, order.verbose ? { print: write } : {});
      messages += result.messages;
      situations.merge(result.situations);
      if (result.failure === undefined) continue;
      failed += 1;
      write(`seed ${seed} failed (trace ${result.traceHash}) ${result.failure}`);
      write(`repeat it: npm run sim:whole -- --only ${name} --seed ${seed} --verbose`);
    }
  }
  const seconds = (performance.now() - startedMs) / 1_000;
  write(situations.toString());
  write(`${messages} messages in ${seconds.toFixed(1)} s: ${Math.round(messages / seconds)} per second`);
  const missing =
    order.seeds >= longRun && order.chosen.length === scenarios.length ? situations.missing('all') : [];
  for (const situation of missing) write(`never met in ${ran} runs: ${situation}`);
  failed += missing.length;
  write(`${ran + missing.length - failed} passed, ${failed} failed`);
  return failed === 0 ? 0 : 1;
}

const order = parseOrder(process.argv.slice(2));
if (order === undefined) process.stderr.write(usage);
process.exitCode = order === undefined ? 2 : await runOrder(order);
