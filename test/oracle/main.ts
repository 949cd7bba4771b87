// Runs generated projects under Compose and under orion, and fails on each difference that the manual does not list.
//   node dist/test/oracle/main.js --seeds 50 --from 1      ten at a time
//   node dist/test/oracle/main.js --seed 17 --only 3,5     one story, with only these steps after the adoption
// ORION_TEST_ENGINE picks the engine (test/apps/engine-name.ts). Ends with a line "N passed, N failed".

import { existsSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { groupBy } from '../../src/lib/group-by.ts';
import { engineName } from '../apps/engine-name.ts';
import { whyNoEngine } from '../apps/engines.ts';
import { Comparison } from './comparison.ts';
import { knownRows, rowsInManual } from './known-differences.ts';
import { Lab } from './lab.ts';
import { composeProgram } from './machine.ts';
import { fileOf } from './project.ts';
import { batchOf, drawStory, type Step, stepText, type Story } from './story.ts';

/** In so many stories, each row of the manual must excuse a difference. */
const seedsForAllRows = 100;
/** More would keep the agents of a small machine from their heartbeats. */
const stepsAtOnce = 3;

const write = (line: string): boolean => process.stdout.write(`${line}\n`);

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string', default: '10' },
    from: { type: 'string', default: '1' },
    only: { type: 'string' },
    logs: { type: 'boolean', default: false },
  },
});
const first = Number(values.seed ?? values.from);
const count = values.seed === undefined ? Number(values.seeds) : 1;
const only = values.only?.split(',').map(Number);
const obstacle =
  (engineName === 'podman'
    ? 'Podman 4 cannot hand over a container that restarts: use podman-5'
    : undefined) ?? (existsSync(composeProgram) ? whyNoEngine() : '`.ci/install compose` has not run');
if (obstacle !== undefined || ![first, count].every((one) => Number.isSafeInteger(one) && one >= 1)) {
  process.stderr.write(`${obstacle ?? 'usage: [--seeds N] [--from SEED] | --seed SEED [--only STEP,...]'}\n`);
  process.exit(2);
}

const rows = rowsInManual();

function storyOf(seed: number): Story {
  const story = drawStory(seed);
  const isTaken = (at: number): boolean => at < 2 || only === undefined || only.includes(at);
  return { ...story, steps: story.steps.map((step, at): Step => (isTaken(at) ? step : { kind: 'nothing' })) };
}

/** Returns the comparison of each story. */
async function runBatch(lab: Lab, stories: readonly Story[]): Promise<ReadonlyMap<Story, Comparison>> {
  const all = new Map(stories.map((story) => [story, new Comparison(lab, story.project, rows, write)]));
  for (const [round, shared] of stories[0]?.steps.entries() ?? []) {
    const startedMs = performance.now();
    if (shared.kind === 'adopt') await lab.adoptAll();
    if (shared.kind === 'restart-engine') await lab.restartEngines();
    if (shared.kind === 'reboot') await lab.reboot();
    const [waiting, comparing] = [[...all], [] as Promise<void>[]];
    const work = async (): Promise<void> => {
      for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
        const [{ steps }, comparison] = next;
        const step = steps[round] ?? shared;
        await comparison.take(step, round);
        comparing.push(comparison.compare(step));
      }
    };
    await Promise.all(Array.from({ length: stepsAtOnce }, work));
    await Promise.all(comparing);
    const kinds = new Set(stories.map(({ steps }) => steps[round]?.kind));
    write(
      `  step ${round} took ${Math.round((performance.now() - startedMs) / 1_000)} s: ${[...kinds].join(', ')}`,
    );
  }
  return all;
}

function report({ seed, project, steps }: Story): void {
  write(`seed ${seed} failed: ORION_TEST_ENGINE=${engineName} node dist/test/oracle/main.js --seed ${seed}`);
  write(`  file: ${fileOf(project, {}, 'http://laptop')}`);
  write(`  story: ${steps.map((step, at) => `${at} ${stepText(step)}`).join('; ')}`);
}

const excuses = new Set<string>();
const counts = { passed: 0, failed: 0 };
const seeds = Array.from({ length: count }, (_, at) => first + at);
for (const batch of groupBy(seeds, batchOf).values()) {
  write(`seeds ${batch[0]} to ${batch.at(-1)}`);
  const lab = await Lab.start();
  // Containers would outlive this process.
  const interrupt = (): void => void lab.close().finally(() => process.exit(130));
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
  try {
    for (const [story, comparison] of await runBatch(lab, batch.map(storyOf))) {
      for (const row of comparison.excuses) excuses.add(row);
      counts[comparison.hasFailed ? 'failed' : 'passed'] += 1;
      if (comparison.hasFailed) report(story);
    }
    if (values.logs) for (const agent of lab.cluster.agents) write(`--- ${agent.id}\n${agent.log()}`);
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
    await lab.close();
  }
}
for (const row of (count < seedsForAllRows ? [] : rows).filter(
  (one) => 'excuses' in (knownRows[one] ?? {}) && !excuses.has(one),
)) {
  write(`no story has shown the manual's difference "${row}"`);
  counts.failed += 1;
}
write(`differences of the manual that were seen: ${[...excuses].join('; ')}`);
write(`${counts.passed} passed, ${counts.failed} failed`);
process.exitCode = counts.failed === 0 ? 0 : 1;
