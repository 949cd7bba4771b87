// `resources.limits` on real processes: by the control groups of this machine, and without any.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Cgroups } from '../../agent/runtimes/process/cgroups.ts';
import { createRuntimes } from '../../agent/runtimes/runtimes.ts';
import type { Workload } from '../../src/model/objects.ts';
import { until } from '../e2e/until.ts';
import { agentFor, assigned, forever, gateway, quick, script } from './rig.ts';
import { RuntimeRig, handleOf } from './runtime-suite.ts';

const MiB = 2 ** 20;
const timing = { ...quick, usageSampleMs: 100 };

const limited = (source: string, limits: Workload['resources']['limits'], workload = {}): Workload =>
  script(source, { resources: { cpu: 0, memory: 0, ...(limits && { limits }) }, ...workload });

/** Takes `mebibytes` of memory, and runs on. */
const taking = (mebibytes: number): string =>
  `globalThis.held = Buffer.alloc(${mebibytes} * 2 ** 20, 1); console.log('has it'); ${forever};`;

const probe = new Cgroups('probe');
const offered = new Set(probe.make('probe', { cpu: 1, memory: 64 * MiB }).flatMap(({ limited: its }) => its));
probe.remove('probe');
const canLimit = offered.has('memory') && offered.has('cpu');

/** The control groups of a process, as `/sys/fs/cgroup` has them. */
const groupOf = (pid: number, controller: string): string => {
  const lines = readFileSync(`/proc/${pid}/cgroup`, 'utf8').split('\n');
  const line = lines.find((one) => one.split(':')[1]?.split(',').includes(controller)) ?? '';
  return join('/sys/fs/cgroup', controller, line.split(':')[2] ?? '');
};

describe.skipIf(!canLimit)('the kernel keeps limits', () => {
  test('a replica that needs more memory than its limit is killed', async () => {
    const leader = await gateway();
    const { dataDir } = await agentFor(leader, { timing });
    leader.desire(assigned('a', limited(taking(200), { memory: 100 * MiB })));
    const told = await leader.status('a', { state: 'failed', reason: 'OOM' });
    expect(told.message).toMatch(/^it needed more memory than its limit of 100Mi, and was killed/);
    await leader.status('a', ({ restarts }) => restarts > 0);
    expect(readFileSync(join(dataDir, 'logs', 'a.log'), 'utf8')).toContain(
      '[orion] this replica ended: it needed',
    );
  });

  test('processes that a replica starts count, and end it with them', async () => {
    const leader = await gateway();
    await agentFor(leader, { timing });
    const parent = `require('node:child_process').spawn(process.execPath, ['-e', ${JSON.stringify(taking(200))}]); ${forever}`;
    leader.desire(assigned('a', limited(parent, { memory: 150 * MiB })));
    const told = await leader.status('a', { reason: 'OOM' });
    expect(told).toMatchObject({ state: 'stopping' });
    await leader.status('a', ({ restarts }) => restarts > 0);
  });

  test('a replica that loses a process for memory while it stops has its time to end', async () => {
    const leader = await gateway();
    const { dataDir } = await agentFor(leader, { timing });
    const source = `process.on('SIGTERM', () => {
      const child = require('node:child_process').spawn(process.execPath, ['-e', ${JSON.stringify(taking(200))}]);
      child.on('exit', () => setTimeout(() => (console.log('done'), process.exit(0)), 500));
    }); console.log('ready'); ${forever}`;
    const one = assigned('a', limited(source, { memory: 150 * MiB }));
    const log = (): string => readFileSync(join(dataDir, 'logs', 'a.log'), 'utf8');
    leader.desire(one);
    await leader.status('a', { state: 'running' });
    await until('it is ready', () => log().includes('ready'));
    leader.desire({ ...one, desired: 'stopped' });
    await leader.status('a', { state: 'exited' });
    expect(log()).toContain('done');
    expect(log()).not.toContain('this replica is killed');
  });

  test('limits hold over a restart of the agent; groups go with the replica', async () => {
    const leader = await gateway();
    const first = await agentFor(leader, { timing });
    leader.desire(assigned('a', limited(forever, { cpu: 0.5, memory: 100 * MiB })));
    const { pid = 0 } = await leader.status('a', { state: 'running' });
    const group = groupOf(pid, 'memory');
    expect(readFileSync(join(group, 'memory.limit_in_bytes'), 'utf8')).toBe(`${100 * MiB}\n`);
    await first.stop();
    const reports = leader.statuses.length;
    await agentFor(leader, { timing, dataDir: first.dataDir });
    expect(await leader.status('a', { state: 'running' }, reports)).toMatchObject({ pid, restarts: 0 });
    expect(groupOf(pid, 'memory')).toBe(group);
    leader.desire();
    await until('the group is gone', () => !existsSync(join(group, '..')));
  });

  test('a replica gets no more processor time than its limit', async () => {
    const leader = await gateway();
    await agentFor(leader, { timing });
    leader.desire(assigned('a', limited('for (;;);', { cpu: 0.1 })));
    const { pid = 0 } = await leader.status('a', { state: 'running' });
    const stat = join(groupOf(pid, 'cpu'), 'cpu.stat');
    await until(
      'it was held back',
      () => Number(/nr_throttled (\d+)/.exec(readFileSync(stat, 'utf8'))?.[1]) > 0,
    );
  });
});

/** A replica on a machine without control groups. */
const ungrouped = (workload: Workload): RuntimeRig =>
  new RuntimeRig((options) => {
    const cgroups = new Cgroups('nothing', { groups: '', mounts: '' });
    return createRuntimes({ ...options, cgroups }).command;
  }, workload);

test('without control groups, the agent judges what the processes use', async () => {
  const rig = ungrouped(limited(taking(200), { memory: 100 * MiB }));
  const runtime = rig.runtime();
  const handle = handleOf((await rig.start(runtime)).started);
  const used = await until('it has the memory', () => {
    const { memory = 0 } = runtime.measure(rig.assigned, handle) ?? {};
    return memory > 230 * MiB ? memory : undefined;
  });
  expect(runtime.warningsOf?.(rig.assigned)).toEqual([expect.stringMatching(/^limits.memory .* no cgroup/)]);
  expect(runtime.outOfMemory(rig.assigned, 50 * MiB)).toBeUndefined();
  expect(runtime.outOfMemory(rig.assigned, used)).toMatch(
    /^it used \d+(\.\d)?Mi of memory, and its limit is 100Mi$/,
  );
});

test('a process that has ended, but that its parent did not ask about, uses no memory', async () => {
  const command: [string, ...string[]] = ['/bin/sh', '-c', 'sleep 0.3 & exec sleep 1000'];
  const rig = ungrouped(limited('', { memory: 100 * MiB }, { command }));
  const runtime = rig.runtime();
  const handle = handleOf((await rig.start(runtime)).started);
  const { pid } = handle;
  await until('its child has ended', () => {
    const child = readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').trim();
    return child !== '' && readFileSync(`/proc/${child}/stat`, 'latin1').includes(') Z ');
  });
  runtime.measure(rig.assigned, handle);
  expect(runtime.outOfMemory(rig.assigned, 200 * MiB)).toBeUndefined();
});
