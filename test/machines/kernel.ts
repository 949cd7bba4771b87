// The scenario `kernel`: what only a machine with a kernel of its own can show. That is the first machine, and the only peer.
// The second one joins as an agent, to hold copies. The third has a kernel, too, for a synchronous volume.

import assert from 'node:assert/strict';
import { until } from '../e2e/until.ts';
import { apply, database, first, importDatabaseImage, second } from './fleet.ts';
import { assertSurvivesPowerCut, postponeWriteback } from './kernel-power-cut.ts';
import { Probe, tasksMax } from './kernel-probe.ts';
import { assertMachineOomIsReported, assertOnlyDaemonsAreProtected } from './kernel-protection.ts';
import { synchronousVolume } from './kernel-sync.ts';
import { releaseFile } from './release-install.ts';
import type { Scenario } from './scenarios.ts';
import { supplyImage, supplyReleaseFiles } from './supplies.ts';

const probes = [new Probe('process'), new Probe('container')];

/** The name of each step follows "a process" or "a container". */
const forEachProbe = (name: string, step: (probe: Probe) => Promise<void>): ReturnType<Scenario> =>
  Object.fromEntries(probes.map((probe) => [`a ${probe.name} ${name}`, () => step(probe)]));

async function boot(): Promise<void> {
  await first.power('kernel');
  await first.power('up');
  assert.equal(await first.root('findmnt -n -t cgroup,cgroup2 -o FSTYPE'), 'cgroup2');
}

/** orion sets no limit on processes, and leaves that to systemd and the engine. */
const limitTasks = (): Promise<string> =>
  first.root(`printf '[containers]\\npids_limit = ${tasksMax}\\n' > /etc/containers/containers.conf
    cd /etc/systemd/system; mkdir orion-replicas.service.d
    printf '[Service]\\nTasksMax=${tasksMax}\\n' > orion-replicas.service.d/tasks.conf
    systemctl try-restart podman.service`);

export const kernel: Scenario = (writer) => ({
  'a machine boots with pure cgroup v2': async () => {
    await Promise.all([supplyReleaseFiles(), supplyImage(), boot()]);
    await limitTasks();
    await postponeWriteback();
    await importDatabaseImage(first);
  },

  'one line installs orion': async () => {
    await first.type(`${releaseFile('run')} cluster init`);
  },

  'a process and a container with limits start, and PostgreSQL': async () => {
    for (const probe of probes) await probe.start();
    const volume = { name: 'db', copies: 0 };
    const service = { ...database(1), mounts: [{ volume: volume.name, target: '/data' }] };
    await apply(service, { volumes: [volume] });
  },

  ...forEachProbe('is throttled at its CPU limit', (probe) => probe.assertThrottled()),

  // needrestart does this after an update of libc. The next steps show that new starts get their limits, too.
  'replicas keep running with their limits while all units restart': async () => {
    const groups = (): Promise<string[]> => Promise.all(probes.map((probe) => probe.untilLimited()));
    const before = await groups();
    await first.root(
      'systemctl restart orion-replicas; systemctl restart orion-peer orion-agent orion-replicas podman',
    );
    assert.deepEqual(await groups(), before);
    // A replica that ends before the agent is back may be reported as lost.
    for (const { name } of probes)
      await until(`the agent serves the ${name}`, () => first.type(`orion exec ${name} -- /bin/sh -c :`));
  },

  // The container's shell reaps no orphans, so it stays full until it is restarted.
  ...forEachProbe('cannot fork beyond the limit of its machine', (probe) => probe.assertForkFails()),
  ...forEachProbe('is killed at its memory limit, reported and restarted', (probe) => probe.assertKilled()),

  'peer and agent are protected, and their workloads are not': assertOnlyDaemonsAreProtected,

  'a second machine joins': async () => {
    await second.power('wipe');
    await second.power('up');
    await second.type(await first.type('orion cluster invite --agent --install'));
  },

  ...forEachProbe('is frozen while its volume is copied', (probe) => probe.assertFrozenForCopy()),

  'a power cut under writes loses only what was not synced': () => assertSurvivesPowerCut(writer),

  'the limits are set again after the boot': async () => {
    for (const probe of probes) await probe.untilLimited();
  },

  // Since the boot, the daemons were the first to read their programs, so those pages count as their protected memory.
  "a kill by the machine's OOM killer is reported as such": assertMachineOomIsReported,

  ...synchronousVolume(),
});
