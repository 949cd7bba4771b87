// The phases of the homelab benchmark, which docs/internals/benchmarks.md describes. homelab.ts starts this program.
//
//   rest   waits 70 s, and then measures all sides at once, for 120 s or `--seconds`
//   boot   cuts the power of each side in turn, and waits until all containers have started and all apps respond
//   plug   cuts the power of one machine, and waits until all apps respond through another
//   slow   holds orion and Docker to a quarter of a core, and fails unless 25 containers start once when deployed, and once after a boot
//
// Without a phase, the first three run, in about ten minutes. They need root, and `.ci/install compose docker podman`.
// `--release 0.5.0` adds a third side, which runs that release.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { present } from '../../src/lib/assert.ts';
import { projectRoot } from '../../test/e2e/program.ts';
import {
  type Build,
  currentBuild,
  isRelease,
  type Release,
  buildOf,
  releasedCommits,
} from '../../test/released/build.ts';
import { Apps, openRegistry } from './apps.ts';
import { type Cost, measureCost, type Metrics } from './cost.ts';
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
  options: {
    apps: { type: 'string', default: '30' },
    seconds: { type: 'string', default: '120' },
    release: { type: 'string' },
  },
  allowPositionals: true,
});
const [directory = '', ...chosen] = positionals;
const phases = chosen.length === 0 ? comparisons : chosen;
const machines = machinesIn(directory);

/** A side that runs orion. */
interface Cluster {
  readonly name: string;
  readonly build: Build;
  readonly apps: Apps;
}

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

async function startOrion({ name, build, apps }: Cluster): Promise<void> {
  say(`installing ${name}`);
  await Promise.all(apps.machines.map((machine) => machine.create()));
  await installOrion(apps.machines, build);
  say(`starting the apps under ${name}`);
  await apps.deploy((machine) => orionOn(machine, build, 'start . --protect --yes --no-wait'));
}

async function rest(clusters: readonly Cluster[], compose: Apps): Promise<void> {
  say('settling');
  await sleep(settleMs);
  say('measuring the cost at rest');
  const measure = async (apps: Apps): Promise<Cost> => {
    const cost = await measureCost(apps.machines, Number(values.seconds));
    return { ...cost, total: { ...cost.total, starts: await apps.countStarts() } };
  };
  const [base, costs] = await Promise.all([
    measure(compose),
    Promise.all(clusters.map(async ({ name, apps }) => [name, await measure(apps)] as const)),
  ]);
  report('rest', [
    ['Compose', base.total],
    ...costs.map(([name, { total }]) => [name, total] as const),
    ...costs.map(([name, { total }]) => [`${name} adds`, difference(total, base.total)] as const),
  ]);
  for (const [name, cost] of costs)
    report(
      `${name} adds, by program`,
      [...cost.programs].map(([program, own]) => [program, difference(own, base.programs.get(program))]),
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

/** Each side is switched off after its turn, so that this build recovers on an idle host. */
async function compare(count: number, release: Release | undefined): Promise<void> {
  const compose = new Apps(count, machines.compose);
  const clusters = [{ name: 'orion', build: currentBuild, apps: new Apps(count, machines.orion) }];
  if (release !== undefined) {
    const build = await buildOf(releasedCommits[release]);
    clusters.unshift({ name: release, build, apps: new Apps(count, machines.release) });
  }
  await Promise.all([
    ...clusters.map(startOrion),
    phases.some((one) => one !== 'plug') && startCompose(compose),
  ]);
  await (phases.includes('rest') ? rest(clusters, compose) : sleep(copyMs));
  if (phases.includes('boot')) report('boot', [['Compose', await coldBoot(compose, 0)]]);
  await cutPower(compose);
  for (const { name, apps } of clusters) {
    if (phases.includes('boot')) report('boot', [[name, await coldBoot(apps, copyMs)]]);
    if (phases.includes('plug')) report('plug', [[name, await loseMachine(apps)]]);
    await cutPower(apps);
  }
}

/** The apps come one after another when they are deployed, and all at once after a boot. */
async function checkSlowMachine(): Promise<void> {
  for (const machine of machines.orion) machine.cores = slow.cores;
  const apps = new Apps(slow.apps, machines.orion, machines.orion.slice(0, 1));
  await startOrion({ name: 'orion', build: currentBuild, apps });
  await sleep(copyMs);
  const deployment = { starts: await apps.countStarts() };
  const boot = await coldBoot(apps, settleMs);
  report('slow', Object.entries({ deployment, boot }));
  await apps.untilServed();
  assert.equal(await apps.countStarts(), 2 * apps.containers, 'a container has started more than once');
}

assert.equal(process.pid, 1, 'start it with `npm run bench -- homelab`, which isolates it');
const isSlow = phases.join() === 'slow';
const hasNumbers = [values.apps, values.seconds].every((value) => /^[1-9]\d*$/.test(value));
if (!hasNumbers || !(isSlow || phases.every((phase) => comparisons.includes(phase)))) {
  say('choose among rest, boot and plug, or slow alone; --apps and --seconds take positive numbers');
  process.exit(2);
}
const { release } = values;
if (release !== undefined && !isRelease(release)) {
  say(`--release takes one of ${Object.keys(releasedCommits).join(', ')}`);
  process.exit(2);
}
await createSwitch();
const registry = await openRegistry(directory);
await (isSlow ? checkSlowMachine() : compare(Number(values.apps), release));
registry.close();
say('done');
