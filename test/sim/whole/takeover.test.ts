// A takeover while the other side is only cut off, with the product's peers, offline step and decisions, and modelled agents.

import { afterEach, expect, test, vi } from 'vitest';
import { findTakeovers } from '../../../src/features/alerts/find-takeovers.ts';
import { present } from '../../../src/lib/assert.ts';
import type { Volume } from '../../../src/model/objects.ts';
import { wallStartMs } from './process.ts';
import { type SimMachine, TakeoverRun } from './takeover-run.ts';
import { versionsOn } from './volumes/disk.ts';
import { applyingVolumes, Operator } from './volumes/operator.ts';

afterEach(() => vi.useRealTimers());

const volumeOf = (run: TakeoverRun, side: readonly SimMachine[]): Volume | undefined =>
  run.facts(side)?.view.table('volume').get('data');

const alertsOn = ({ peer }: SimMachine): readonly string[] =>
  [...findTakeovers({ view: present(peer.peer, 'it runs').view })]
    .map(({ alert, subject }) => `${alert} ${subject}`)
    .sort();

const hasGivenWay = ({ peer }: SimMachine): boolean => peer.peer?.gaveWayTo !== undefined;

async function formed(seed: number): Promise<TakeoverRun> {
  const run = new TakeoverRun(seed);
  await run.reach('a cluster', () => {
    const view = run.facts(run.machines)?.view;
    return view?.nodes.size === 3;
  });
  await run.pass(2_000);
  return run;
}

function takeOver(run: TakeoverRun, machine: SimMachine): Promise<void> {
  vi.useFakeTimers({ toFake: ['Date'], now: wallStartMs + run.time.now });
  return run.takeOver(machine);
}

/** The service writes on `owner`, and each holder has a row from after this call. */
async function untilCopied(run: TakeoverRun, side: readonly SimMachine[], owner?: SimMachine): Promise<void> {
  const written = run.rows.writers.length;
  await run.reach('current copies', () => {
    const { metadata, status } = volumeOf(run, side) ?? {};
    const holders = side.filter(({ name }) => name !== status?.node);
    return (
      status?.operation === undefined &&
      run.rows.writers.slice(written).includes(owner?.name ?? status?.node ?? '') &&
      holders.every(
        ({ volumes }) => (volumes.place.disk.copies.get(metadata?.uid ?? '')?.rows.at(-1) ?? 0) > written,
      )
    );
  });
}

test.for([1, 2, 3, 4, 5, 6])(
  'one cluster remains, and no row of either side is lost (seed %i)',
  async (seed) => {
    const run = await formed(seed);
    const { machines, prng, rows } = run;
    await run.ask(machines, () => applyingVolumes(['data'], { copies: 2 }));
    await untilCopied(run, machines);
    const { metadata, status } = present(volumeOf(run, machines), 'it exists');
    const survivor = present(
      machines.find(({ name }) => name !== status.node),
      'a machine has a copy',
    );
    const others = machines.filter((one) => one !== survivor);

    run.cutOff(survivor);
    await run.pass(prng.int({ from: 1_000, to: 6_000 }));
    await takeOver(run, survivor);
    const operator = new Operator(prng, rows);
    await run.ask([survivor], (facts) =>
      operator.failover(present(volumeOf(run, [survivor]), 'it exists'), facts, survivor.name),
    );
    // With one move, both sides have the same epoch. With two, the old side is ahead.
    for (let move = 0; move < seed % 3; move += 1) {
      const to = present(
        others.find(({ name }) => name !== volumeOf(run, others)?.status.node),
        'two machines are left',
      );
      await run.ask(others, () => ({
        kind: 'volume.begin',
        id: `move-${move}`,
        operation: 'move',
        name: 'data',
        to: to.name,
      }));
      await untilCopied(run, others, to);
    }
    const splitAt = rows.writers.length;
    await run.reach('two writers', () => new Set(rows.writers.slice(splitAt)).size === 2);
    expect(run.leaders).toHaveLength(2);

    run.heal();
    if (seed > 3) {
      await run.pass(prng.int({ from: 0, to: 3_000 }));
      for (const other of others) run.reboot(other);
    }
    await run.reach('one cluster', () => others.every(hasGivenWay) && alertsOn(survivor).length === 2);
    await untilCopied(run, machines, survivor);
    for (const other of others) run.reboot(other);
    await run.pass(5_000);

    expect(run.leaders).toEqual([survivor]);
    expect(others.map(hasGivenWay)).toEqual([true, true]);
    expect(alertsOn(survivor)).toEqual(others.map(({ name }) => `peer-gave-way ${name}`));
    expect(machines.filter(({ agent }) => agent.box.programs.size > 0)).toEqual([survivor]);
    const live = present(survivor.volumes.place.disk.directories.get(metadata.uid), 'it has the volume').rows;
    const own = rows.writers.flatMap((node, row) => (node === survivor.name ? row : []));
    expect(live.slice(-own.length)).toEqual(own);
    const stored = new Set(
      machines
        .flatMap(({ volumes }) => versionsOn(volumes.place.disk, metadata.uid))
        .flatMap((one) => one.rows),
    );
    expect([...rows.writers.keys()].filter((row) => !stored.has(row))).toEqual([]);
  },
);

test.for([1, 2])(
  'two rivals wait until a user chooses, also if one has taken over %i times',
  async (times) => {
    const run = await formed(times);
    const [first, second, third] = run.machines as [SimMachine, SimMachine, SimMachine];
    for (const machine of run.machines) {
      machine.agent.kill();
      run.cutOff(machine);
    }
    await takeOver(run, first);
    for (let count = 0; count < times; count += 1) {
      await takeOver(run, second);
      await run.pass(3_000);
    }
    run.heal();
    await run.pass(30_000);
    expect(run.leaders).toEqual([first, second]);
    expect(hasGivenWay(third)).toBe(true);
    expect(alertsOn(first)).toContain('takeover-rival pi-2');
    expect(alertsOn(second)).toContain('takeover-rival pi-1');

    const signed = present(run.sides.get(first.name), 'it runs').overrule();
    await run.ask([first], () => ({ kind: 'takeover.record', signed }));
    await run.pass(15_000);
    expect(run.leaders).toEqual([first]);
    expect(alertsOn(first)).toEqual(['peer-gave-way pi-2', 'peer-gave-way pi-3']);
  },
);

/** The machine at `place` has taken over while it was cut off. No agent runs. */
async function split(
  place: number,
): Promise<{ run: TakeoverRun; survivor: SimMachine; others: SimMachine[] }> {
  const run = await formed(1);
  const survivor = present(run.machines[place], 'it exists');
  for (const { agent } of run.machines) agent.kill();
  run.cutOff(survivor);
  await takeOver(run, survivor);
  return { run, survivor, others: run.machines.filter((one) => one !== survivor) };
}

async function callsWithin(run: TakeoverRun, { name }: SimMachine, ms: number): Promise<number> {
  run.calls.delete(name);
  await run.pass(ms);
  return run.calls.get(name) ?? 0;
}

test('the leader calls former peers less often the longer they are silent, and at once when a machine asks', async () => {
  const { run, survivor, others } = await split(0);
  for (const { peer } of others) peer.crash('power');
  const early = await callsWithin(run, survivor, 60_000);
  for (let minute = 0; minute < 20; minute += 1) await run.pass(60_000);
  expect([early >= 20, await callsWithin(run, survivor, 60_000)]).toEqual([true, 2]);
  present(run.sides.get(survivor.name), 'it runs').reply();
  expect(await callsWithin(run, survivor, 10_000)).toBeGreaterThan(0);
});

test('the leader of the old side keeps asking its silent member, so that it gives way soon after a long split', async () => {
  const { run, others } = await split(0);
  for (let minute = 0; minute < 4; minute += 1) await run.pass(60_000);
  const leader = present(
    run.leaders.find((one) => others.includes(one)),
    'the old side has a majority',
  );
  expect(await callsWithin(run, leader, 60_000)).toBeGreaterThanOrEqual(10);
});

test.for([0, 1, 2])(
  'removed former peers are rarely called, and still give way (to machine %i)',
  async (place) => {
    const { run, survivor, others } = await split(place);
    await run.ask([survivor], () => ({ kind: 'node.delete', name: others[0]?.name ?? '', force: true }));
    await run.ask([survivor], () => ({ kind: 'takeover.remove', peer: others[1]?.name ?? '' }));
    expect(await callsWithin(run, survivor, 30_000)).toBe(0);
    // Only one of two real peers dials the other, so the old leader cannot count on a handshake.
    expect(others.some(({ name }) => run.calls.has(name))).toBe(true);
    run.heal();
    await run.reach('one cluster', () => run.leaders.length === 1 && others.some(hasGivenWay));
    await run.pass(20_000);
    expect([run.leaders, alertsOn(survivor)]).toEqual([[survivor], []]);
  },
);

test('a rival that a user has removed cannot prevail, and gives way when it is overruled', async () => {
  const { run, survivor, others } = await split(0);
  const rival = present(others[0], 'it exists');
  run.cutOff(rival);
  await takeOver(run, rival);
  await run.ask([survivor], () => ({ kind: 'takeover.remove', peer: rival.name }));
  run.heal();
  for (const side of [rival, survivor]) {
    await run.reach('an alert', () => alertsOn(side).some((one) => one.startsWith('takeover-rival')));
    const signed = present(run.sides.get(side.name), 'it runs').prevail();
    await run.ask([side], () => ({ kind: 'takeover.record', signed }));
    await run.pass(20_000);
    expect(run.leaders).toEqual(side === rival ? [survivor, rival] : [survivor]);
    expect(alertsOn(survivor).includes('takeover-rival pi-2')).toBe(side === rival);
    if (side === rival) expect(alertsOn(rival)).toContain('takeover-rival pi-1');
  }
});

test('two rivals that have removed each other both raise an alert once one has restarted', async () => {
  const { run, survivor, others } = await split(0);
  const [rival, third] = others as [SimMachine, SimMachine];
  third.peer.crash('power');
  await takeOver(run, rival);
  await run.ask([survivor], () => ({ kind: 'takeover.remove', peer: rival.name }));
  await run.ask([rival], () => ({ kind: 'takeover.remove', peer: survivor.name }));
  await run.pass(10_000);
  run.heal();
  run.reboot(rival);
  await run.pass(20_000);
  expect([alertsOn(survivor), alertsOn(rival)]).toEqual([['takeover-rival pi-2'], ['takeover-rival pi-1']]);
});
