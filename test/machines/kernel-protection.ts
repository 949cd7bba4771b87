// What keeps peer and agent alive next to their workloads, on the machine with a kernel of its own.

import assert from 'node:assert/strict';
import { until } from '../e2e/until.ts';
import { apply, first, replicasOf, second } from './fleet.ts';

const daemons = (): Promise<string> => first.root('systemctl show --value -p MainPID orion-peer orion-agent');

/** Prints the OOM score and the cgroup of a process. */
const describe = (pid: string): string => `cat /proc/${pid}/oom_score_adj /proc/${pid}/cgroup`;

export async function assertOnlyDaemonsAreProtected(): Promise<void> {
  for (const one of (await daemons()).split(/\s+/)) assert.match(await first.root(describe(one)), /^-900\n/);
  const settings = await first.root(
    'cd /sys/fs/cgroup/system.slice; cat memory.min orion-peer.service/memory.min orion-peer.service/cpu.weight',
  );
  assert.deepEqual(settings.split('\n').map(Number), [2 ** 28, 2 ** 27, 1_000]);
  const plain = { name: 'plain', command: ['sleep', '86400'] };
  await apply(plain);
  const pid = await until('its shell has started the program', () => first.root(`pgrep -xf 'sleep 86400'`));
  const replica = await first.root(describe(pid));
  assert.match(replica, /^0\n.*orion-replicas\.service.*plain/);
  assert.match(await first.type(`orion exec plain -- ${describe('self')}`), /^0\n.*orion-replicas\.service/);
}

/** The victim is a child of the main process. The container's limit is larger than the machine. */
export async function assertMachineOomIsReported(): Promise<void> {
  await first.type(`orion node cordon ${second.name}`);
  const before = await daemons();
  // The kernel grants a buffer that is just below the machine's memory, but cannot provide it.
  const kibibytes = Number(await first.root(`awk '/^MemTotal/ { print $2 - 4096 }' /proc/meminfo`));
  const script = `trap "dd if=/dev/zero of=/dev/null bs=${kibibytes}k count=1; exit \\$?" USR1; while :; do sleep 1.01; done`;
  const container = {
    image: 'localhost/postgres',
    container: { pull: 'never' },
    resources: { limits: { memory: '8Gi' } },
  };
  for (const [name, runtime] of Object.entries({ 'greedy-process': {}, 'greedy-container': container })) {
    const service = { name, command: ['/bin/sh', '-c', script, name], ...runtime };
    await apply(service);
    // Its loop shows that it has set its trap.
    const shell = await until(`${name} waits for the signal`, () =>
      first.root(
        `for pid in $(pgrep -f 'done ${name}$'); do if pgrep -P $pid -xf 'sleep 1.01' > /dev/null; then echo $pid; fi; done | grep .`,
      ),
    );
    await first.root(`kill -USR1 ${shell}`);
    await until(`an event reports the kill of ${name}`, async () => {
      assert.match(
        await first.type('orion get events'),
        new RegExp(`of ${name} .*the machine had no memory left`),
      );
      return true;
    });
    await until(`${name} runs again`, async () => (await replicasOf(name))[0]?.status.state === 'running');
    await first.type(`orion stop ${name}`);
  }
  assert.equal(await daemons(), before);
}
