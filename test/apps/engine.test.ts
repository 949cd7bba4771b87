// The engine is the one that ORION_TEST_ENGINE names, and it leaves nothing behind.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { identify, isAlive } from '../../agent/runtimes/process/process-table.ts';
import { present } from '../../src/lib/assert.ts';
import { Engine } from '../../src/platform/engine/engine.ts';
import { canRunApps } from './app-lab.ts';
import { engineName, isDocker } from './engine-name.ts';
import { image, startLoneEngine } from './engines.ts';

interface Info {
  readonly ServerVersion: string;
  readonly Driver: string;
  readonly DriverStatus: readonly (readonly string[])[];
}

test.skipIf(!canRunApps)(`the engine is ${engineName}`, async () => {
  const { engine, close } = await startLoneEngine();
  onTestFinished(close);
  const api = new Engine(() => engine.socket);
  expect(await api.isPodman()).toBe(!isDocker);
  if (isDocker) {
    const { ServerVersion, Driver, DriverStatus } = await api.ask<Info>({ path: '/info' });
    expect(Number.parseInt(ServerVersion, 10)).toBeGreaterThanOrEqual(28);
    expect([Driver, DriverStatus.flat().includes('io.containerd.snapshotter.v1')]).toEqual(
      engineName === 'docker' ? ['overlay2', false] : ['overlayfs', true],
    );
  }
  if (engineName === 'podman-5') {
    expect((await api.ask<Info>({ path: '/info' })).ServerVersion).toMatch(/^5\./);
    const helpers = '{{.Host.NetworkBackendInfo.Version}}, {{.Host.NetworkBackendInfo.DNS.Version}}';
    expect(engine.cli('info', '--format', helpers)).toMatch(/^netavark 1\.14\.\d+, aardvark-dns 1\.14\./);
  }
});

test.skipIf(!canRunApps)('a closed engine leaves no process, cgroup or file', async () => {
  const { engine, box, close } = await startLoneEngine();

  let cgroup;
  let processes;
  try {
    const id = engine.cli('run', '--detach', image).trim();
    const pid = Number(engine.cli('inspect', '--format', '{{.State.Pid}}', id));
    processes = [pid, ...box.pids()].flatMap((one) => identify(one) ?? []);
    const [, controller = '', path = ''] = present(
      /^\d+:(pids|):(.+)/m.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8')) ?? undefined,
      'it has a cgroup',
    );
    // The parent of Docker's containers is its own; all Podmans share theirs.
    cgroup = join('/sys/fs/cgroup', controller, path, isDocker ? '..' : '.');
    expect(existsSync(cgroup)).toBe(true);
  } finally {
    await close();
  }
  expect(processes.filter(isAlive)).toEqual([]);
  expect([cgroup, engine.directory].filter((path) => existsSync(path))).toEqual([]);
});
