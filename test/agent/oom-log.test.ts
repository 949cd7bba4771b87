// Kills of the machine's OOM killer in the kernel's log. test/machines/kernel-protection.ts causes real ones.

import { expect, test } from 'vitest';
import { wasKilledByMachine } from '../../agent/runtimes/oom-log.ts';

const records = [
  '6,1,9,-;oom-kill:constraint=CONSTRAINT_NONE,nodemask=(null),global_oom,task_memcg=/docker-aaa.scope,task=bbb,pid=70,uid=0',
  '3,2,9,-;Out of memory: Killed process 70 (bbb) total-vm:1kB',
  '6,3,9,-;oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),oom_memcg=/bbb,task_memcg=/bbb,task=sh,pid=80,uid=0',
  '3,4,9,-;Memory cgroup out of memory: Killed process 80 (sh) total-vm:1kB',
];

test.each([
  [{ pid: 70 }, true],
  [{ pid: 7 }, false],
  [{ pid: 69, group: 'aaa' }, true],
  [{ pid: 80, group: 'bbb' }, false],
])('%j was killed by the machine: %s', (victim, expected) => {
  expect(wasKilledByMachine(victim, records)).toBe(expected);
});
