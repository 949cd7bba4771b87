// The phases of the homelab benchmark, which docs/internals/benchmarks.md describes. homelab.ts starts this program.
//
//   rest   waits 70 s, and then measures both sides at once, for 120 s or `--seconds`
//   boot   cuts the power of each side in turn, and waits until all containers have started and all apps respond
//   plug   cuts the power of one machine, and waits until all apps respond through another
//   slow   holds orion and Docker to a quarter of a core, and fails unless 25 containers start once when deployed, and once after a boot
//
// Without a phase, the first three run, in about ten minutes. They need root, and `.ci/install compose docker podman`.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { present } from '../../src/lib/assert.ts';
import { projectRoot } from '../../test/e2e/program.ts';
import { Apps, openRegistry } from './apps.ts';
import { measureCost, type Metrics } from './cost.ts';
import { createSwitch, machinesIn } from './machine.ts';
import { installOrion, orionOn } from './orion.ts';

const comparisons = ['rest', 'boot', 'plug'];
/** After a start, the first copies end and V8 shrinks its heaps within this time. */
const settleMs = 70_000;
/** Before a fault, the cluster gets this long to copy the latest starts. */
const copyMs = 15_000;
/** These apps have 25 containers. */
const slow = { apps: 17, cores: 0.25 };

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
const { values, positionals } = parseArgs({
  options: { apps: { type: 'string', default: '30' }, seconds: { type: 'string', default: '120' } },
  allowPositionals: true,
});
const [directory = '', ...chosen] = positionals;
const phases = chosen.length === 0 ? comparisons : chosen;
const machines = machinesIn(directory);

function say(text: string): void {
  process.stderr.write(`[${Math.round(process.uptime())} s] ${text}\n`);
}

function report(phase: string, parts: Iterable<readonly [string, Metrics]>): void {
  const rows = [...parts].map(([part, metrics]) =>
    Object.assign(
      { part },
      mapMetrics(metrics, (value) => Number(value.toFixed(1))),
    ),
  );
  console.table(rows);
  for (const row of rows) process.stdout.write(`${JSON.stringify({ bench: 'homelab', phase, ...row })}\n`);
}

function mapMetrics(metrics: Metrics, change: (value: number, name: string) => number): Metrics {
  return Object.fromEntries(Object.entries(metrics).map(([name, value]) => [name, change(value, name)]));
}

function difference(metrics: Metrics, base: Metrics | undefined): Metrics {
  return mapMetrics(metrics, (value, name) => value - (base?.[name] ?? 0));
}

async function startCompose(apps: Apps): Promise<void> {
  say('starting the apps under Compose');
  await Promise.all(apps.machines.map((machine) => machine.create()));
  await apps.deploy(() => [join(programs, 'compose/bin/docker-compose'), 'up', '-d']);
}

async function startOrion(apps: Apps): Promise<void> {
  say('installing orion');
  await Promise.all(apps.machines.map((machine) => machine.create()));
  await installOrion(apps.machines);
  say('starting the apps under orion');
  await apps.deploy((machine) => orionOn(machine, 'start . --protect --yes --no-wait'));
}

async function rest(ours: Apps, theirs: Apps): Promise<void> {
  say('settling');
  await sleep(settleMs);
  say('measuring the cost at rest');
  const measure = async (apps: Apps): ReturnType<typeof measureCost> => {
    const cost = await measureCost(apps.machines, Number(values.seconds));
    return { ...cost, total: { ...cost.total, starts: await apps.countStarts() } };
  };
  const [orion, compose] = await Promise.all([measure(ours), measure(theirs)]);
  const added = difference(orion.total, compose.total);
  report('rest', Object.entries({ Compose: compose.total, orion: orion.total, added }));
  report(
    'added by program',
    [...orion.programs].map(([name, cost]) => [name, difference(cost, compose.programs.get(name))]),
  );
}

async function cutPower(apps: Apps): Promise<void> {
  await Promise.all(apps.machines.map((machine) => machine.pullPlug()));
}

/** Times `recover`, and counts the starts until `afterMs` later. */
async function measureRecovery(apps: Apps, afterMs: number, recover: () => Promise<void>): Promise<Metrics> {
  const before = await apps.countStarts();
  const beganMs = performance.now();
  await recover();
  const seconds = (performance.now() - beganMs) / 1_000;
  await sleep(afterMs);
  return { seconds, starts: (await apps.countStarts()) - before };
}

async function coldBoot(apps: Apps, afterMs: number): Promise<Metrics> {
  say('booting after a power cut');
  await cutPower(apps);
  return measureRecovery(apps, afterMs, async () => {
    await Promise.all(apps.machines.map((machine) => machine.boot()));
    await apps.untilServed();
    await apps.untilStarted(2);
  });
}

function loseMachine(apps: Apps): Promise<Metrics> {
  say('pulling a plug');
  return measureRecovery(apps, 3_000, async () => {
    await present(apps.machines.at(-1), 'there are machines').pullPlug();
    await apps.untilServed(apps.machines[0]);
  });
}

async function compare(count: number): Promise<void> {
  const [ours, theirs] = [new Apps(count, machines.orion), new Apps(count, machines.compose)];
  await Promise.all([startOrion(ours), phases.some((one) => one !== 'plug') && startCompose(theirs)]);
  await (phases.includes('rest') ? rest(ours, theirs) : sleep(copyMs));
  if (phases.includes('boot')) {
    const compose = await coldBoot(theirs, 0);
    await cutPower(theirs);
    report('boot', Object.entries({ Compose: compose, orion: await coldBoot(ours, copyMs) }));
  }
  if (phases.includes('plug')) report('plug', [['orion', await loseMachine(ours)]]);
}

/** The apps come one after another when they are deployed, and all at once after a boot. */
async function checkSlowMachine(): Promise<void> {
  for (const machine of machines.orion) machine.cores = slow.cores;
  const apps = new Apps(slow.apps, machines.orion, machines.orion.slice(0, 1));
  await startOrion(apps);
  await sleep(copyMs);
  const deployment = { starts: await apps.countStarts() };
  const boot = await coldBoot(apps, settleMs);
  report('slow', Object.entries({ deployment, boot }));
  await apps.untilServed();
  assert.equal(await apps.countStarts(), 2 * apps.containers, 'a container has started more than once');
}

assert.equal(process.pid, 1, 'start it with `npm run bench -- homelab`, which isolates it');
const isSlow = phases.join() === 'slow';
const hasNumbers = Object.values(values).every((value) => /^[1-9]\d*$/.test(value));
if (!hasNumbers || !(isSlow || phases.every((phase) => comparisons.includes(phase)))) {
  say('choose among rest, boot and plug, or slow alone; --apps and --seconds take positive numbers');
  process.exit(2);
}
await createSwitch();
const registry = await openRegistry(directory);
await (isSlow ? checkSlowMachine() : compare(Number(values.apps)));
registry.close();
say('done');
