// Applies random events, such as crashes and deployments, to services of all runtimes.
//   npm run test:events -- [--events N] [--seed SEED]
// Counts the run as one test, and exits with status 1 after a failure.

import { parseArgs } from 'node:util';
import { noContainers, TestEngine } from '../agent/containers/engine.ts';
import { canMountTmpfs } from '../e2e/mounts.ts';
import { freshSeed } from '../seed.ts';
import { runEvents } from './run.ts';

/** How much larger an agent may be at the end, and how many more files it may have open. */
const growthMax = { factor: 1.5, files: 10 };

const { values } = parseArgs({
  options: { events: { type: 'string', default: '1000' }, seed: { type: 'string' } },
});
const events = Number(values.events);
const seed = Number(values.seed ?? freshSeed);
const write = (line: string): boolean => process.stdout.write(`${line}\n`);

write(`seed ${seed}`);
const startedMs = performance.now();
const noEngine = noContainers();
if (noEngine !== undefined) write(`skipped: containers: ${noEngine}`);
if (!canMountTmpfs) write('skipped: full disks: cannot mount a tmpfs');
const engine = noEngine === undefined ? await TestEngine.start() : undefined;
const report = await runEvents({
  events,
  seed,
  engine,
  onRound: (done) => void (done % 100 === 0 && write(`${done} events`)),
}).catch(async (error: unknown) => {
  await engine?.remove();
  throw error;
});
await engine?.remove();
const failures = [...report.failures];
const tenth = Math.ceil(report.footprints.length / 10);
for (const figure of ['megabytes', 'files'] as const) {
  // The lowest of each tenth of the run: a leak raises it, garbage and the number of replicas hardly do.
  const lows: number[] = [];
  for (let at = 0; at < report.footprints.length; at += tenth) {
    lows.push(Math.min(...report.footprints.slice(at, at + tenth).map((one) => one[figure])));
  }
  write(`${figure} of the agent that was never killed: ${lows.join(' ')}`);
  const [first = 0] = lows;
  const allowed = figure === 'files' ? first + growthMax.files : first * growthMax.factor;
  if ((lows.at(-1) ?? 0) > allowed) failures.push(`the agent's ${figure} grew beyond ${allowed}`);
}
for (const failure of failures) write(`failed: ${failure}`);
write(JSON.stringify(report.events));
const seconds = Math.round((performance.now() - startedMs) / 1_000);
write(
  `${events} events in ${seconds} s over ${report.runtimes.join(', ')}; ${report.looks} checks for duplicate replicas`,
);
write(failures.length === 0 ? '1 passed, 0 failed' : '0 passed, 1 failed');
process.exit(failures.length === 0 ? 0 : 1);
