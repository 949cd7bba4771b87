// Events over services of all runtimes, at the desk and in CI:
//   npm run test:events -- [--events N] [--seed SEED]
// Ends with the figures and a line "N passed, N failed"; exit code 1 on a failure.

import { parseArgs } from 'node:util';
import { noContainers, TestEngine } from '../agent/containers/engine.ts';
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
if (noEngine !== undefined) write(`without containers: ${noEngine}`);
const engine = noEngine === undefined ? await TestEngine.start() : undefined;
const report = await runEvents({
  events,
  seed,
  engine,
  onRound: (done) => void (done % 100 === 0 && write(`${done} events`)),
});
await engine?.remove();
const failures = [...report.failures];
for (const [at, { before, after }] of report.agents.entries()) {
  const words = `agent ${at + 1}: ${before.megabytes} MB and ${before.files} open files, at the end ${after.megabytes} MB and ${after.files}`;
  write(words);
  const isLarger = after.megabytes > before.megabytes * growthMax.factor;
  if (isLarger || after.files > before.files + growthMax.files) failures.push(`it grows: ${words}`);
}
for (const failure of failures) write(`failed: ${failure}`);
write(JSON.stringify(report.events));
const seconds = Math.round((performance.now() - startedMs) / 1_000);
write(
  `${events} events in ${seconds} s over ${report.runtimes.join(', ')}; ${report.looks} looks for replicas that run twice`,
);
write(failures.length === 0 ? `${events} passed, 0 failed` : `0 passed, ${failures.length} failed`);
process.exit(failures.length === 0 ? 0 : 1);
