// Control groups of replicas: version 2 in folders that play the kernel's, and what this machine offers.

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { agentLimits } from '../../agent/limits.ts';
import { Cgroups, memoryKillsIn, moveReplicaGroups } from '../../agent/runtimes/process/cgroups.ts';
import { present } from '../../src/lib/assert.ts';
import { temporaryDirectory } from './rig.ts';

const most = { cpu: 0.5, memory: 64 * 2 ** 20 };
const own = '/system.slice/orion-agent.service';

/** A machine with version 2 and an agent in the group `own`. */
function second(
  files: Readonly<Record<string, string>> = {},
  delegated?: string,
): {
  readonly mounts: string;
  readonly root: string;
  readonly groups: Cgroups;
} {
  const root = temporaryDirectory();
  mkdirSync(join(root, own), { recursive: true });
  for (const [file, text] of Object.entries({
    'cgroup.controllers': 'cpuset cpu io memory pids',
    ...files,
  })) {
    writeFileSync(join(root, file), text);
  }
  const mounts = `24 30 0:22 / /proc rw - proc proc rw\n35 24 0:30 / ${root} rw,nosuid - cgroup2 cgroup2 rw\n`;
  return { root, mounts, groups: new Cgroups('me', { groups: `0::${own}\n`, mounts, delegated }) };
}

test('version 2: a start has a group beside that of the agent, with its limits', () => {
  const { root, groups } = second({ 'cgroup.subtree_control': 'memory pids' });
  const [made, other] = groups.make('web-0-7', most);
  expect(other).toBeUndefined();
  const { path, limited } = present(made, 'there is a group');
  expect(limited).toEqual(['memory', 'cpu']);
  expect(path.startsWith(join(root, 'system.slice/orion-replicas-me/web-0-7.'))).toBe(true);
  const read = (...names: string[]): string => readFileSync(join(...names), 'utf8');
  expect(read(path, 'memory.max')).toBe('67108864');
  expect(read(path, 'memory.oom.group')).toBe('1');
  expect(read(path, 'cpu.max')).toBe('50000 100000');
  expect(read(root, 'cgroup.subtree_control')).toBe('+cpu'); // `memory` is there.
  expect(existsSync(join(root, 'system.slice/orion-replicas-me/cgroup.subtree_control'))).toBe(true);
  expect(existsSync(join(root, own, 'cgroup.subtree_control'))).toBe(false);
});

test('version 2: an agent in the root group creates groups below it', () => {
  const { root, mounts } = second();
  const [made] = new Cgroups('me', { groups: '0::/\n', mounts }).make('a', most);
  expect(dirname(made?.path ?? '')).toBe(join(root, 'orion-replicas-me'));
});

const unit = '/system.slice/orion-replicas.service';

test("version 2: a replica without limits leaves the agent's cgroup only for a delegated one, and never escapes its limit", () => {
  const counts = [second(), second({}, unit), second({ [`${own}/cpu.max`]: '1000 100000' }, unit)].map(
    ({ root, groups }) => {
      mkdirSync(join(root, unit));
      return groups.make('a', {}).length;
    },
  );
  expect(counts).toEqual([0, 1, 0]);
});

test('version 2: with a delegated unit, nothing outside it changes, and it is never created', () => {
  const { root, groups } = second({}, unit);
  expect(groups.make('a', most)).toEqual([]);
  mkdirSync(join(root, unit));
  const { path } = present(groups.make('a', most)[0], 'there is a group');
  expect(dirname(path)).toBe(join(root, unit, 'orion-replicas-me'));
  const changed = ['', 'system.slice', unit].filter((one) =>
    existsSync(join(root, one, 'cgroup.subtree_control')),
  );
  expect(changed).toEqual([unit]);
});

test("version 2: replicas move out of the agent's unit with their limits, and are found under their old path", () => {
  const { root, mounts, groups } = second({ [`${own}/cgroup.subtree_control`]: 'memory\n' }, unit);
  const [old = '', moved = ''] = [own, unit].map((one) => join(root, one, 'orion-replicas-me/a.1'));
  mkdirSync(old, { recursive: true });
  writeFileSync(join(old, 'memory.max'), '4096\n');
  writeFileSync(join(old, 'cgroup.procs'), '42\n');
  expect(groups.locate(old)).toBe(old);
  moveReplicaGroups({ from: own, to: unit }, { mounts });
  expect(['memory.max', 'cgroup.procs'].map((file) => readFileSync(join(moved, file), 'utf8'))).toEqual([
    '4096\n',
    '42',
  ]);
  expect(readFileSync(join(root, own, 'cgroup.subtree_control'), 'utf8')).toBe('-memory');
  rmSync(old, { recursive: true }); // The kernel removes a cgroup with its files.
  expect(groups.locate(old)).toBe(moved);
});

test('version 2: the limit of the unit of the agent stays that of its replicas', () => {
  const { groups } = second({ [`${own}/memory.max`]: '1073741824\n', [`${own}/cpu.max`]: 'max 100000\n' });
  expect(groups.make('a', most).map(({ limited }) => limited)).toEqual([['cpu']]);
  expect(groups.make('a', { memory: most.memory })).toEqual([]);
});

test('version 2: a replica with a volume has a group without limits, unless that would lift those of the agent', () => {
  const freezable = { isFreezable: true };
  expect(second().groups.make('a', {})).toEqual([]);
  expect(second().groups.make('a', {}, freezable)).toMatchObject([{ limited: [] }]);
  expect(second({ [`${own}/memory.max`]: '1073741824\n' }).groups.make('a', {}, freezable)).toEqual([]);
});

test('version 2: kills for memory are those that the kernel counted', () => {
  const directory = temporaryDirectory();
  const count = (oom: number, kills: number): void =>
    writeFileSync(join(directory, 'memory.events'), `low 0\nhigh 0\nmax 9\noom ${oom}\noom_kill ${kills}\n`);
  expect(memoryKillsIn(directory)).toBeUndefined();
  count(1, 0);
  expect(memoryKillsIn(directory)).toBeUndefined();
  count(1, 2);
  expect(memoryKillsIn(directory)).toEqual({ wasAtLimit: true });
  count(0, 1);
  expect(memoryKillsIn(directory)).toEqual({ wasAtLimit: false });
});

test('a system without groups, or whose groups belong to others, limits nothing', () => {
  expect(new Cgroups('me', { groups: '', mounts: '' }).make('a', most)).toEqual([]);
  const mounts = '35 24 0:30 / /proc/sys rw - cgroup2 cgroup2 rw\n';
  expect(new Cgroups('me', { groups: '0::/\n', mounts }).make('a', most)).toEqual([]);
});

test('groups that a dead agent left behind are removed, those of a living one stay', () => {
  const { root, groups } = second();
  const directory = join(root, 'system.slice');
  const nowMs = Date.now();
  const name = (ageMs: number): string => `a.${(nowMs - ageMs).toString(36)}`;
  for (const group of [
    `orion-replicas-me/${name(1)}`,
    `orion-replicas-dead/${name(agentLimits.abandonedGroupMs + 1)}`,
    `orion-replicas-other/${name(1)}`,
    'others/a',
  ]) {
    mkdirSync(join(directory, group), { recursive: true });
  }
  groups.prune(nowMs);
  expect(readdirSync(directory).toSorted()).toEqual([
    'orion-agent.service',
    'orion-replicas-other',
    'others',
  ]);
});
