// Pauses of real processes and containers, with each mechanism that this machine has.

import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Status } from '../../agent/replicas/status.ts';
import { readOr } from '../../agent/runtimes/process/process-table.ts';
import { present } from '../../src/lib/assert.ts';
import type { Workload } from '../../src/model/objects.ts';
import { image, noContainers, TestEngine } from '../agent/containers/engine.ts';
import { isPidAlive } from '../agent/rig.ts';
import { until } from '../e2e/until.ts';
import { counting, mechanisms, PauseRig, replica, shell } from './rig.ts';

/** Longer than any test. */
const hourMs = 3_600_000;
const briefGrace = { stop: { signal: 'SIGTERM', graceSeconds: 1 } } as const;
const hasExited = ({ state }: Status): boolean => state === 'exited';
const writer = replica('writer', counting('main'));
/** It has another volume. Its count shows that time passes. */
const bystander = replica('bystander', counting('clock').replace('_DB', '_OTHER'), {
  volumes: [{ volume: 'other' }],
});

async function expectStill(rig: PauseRig, names: readonly string[]): Promise<void> {
  const counts = (): Record<string, number> =>
    Object.fromEntries(names.map((one) => [one, rig.countOf(one)]));
  const before = counts();
  await rig.untilCounts('clock', 15, 'other');
  expect(counts()).toEqual(before);
}

/** Runs every kind of writer, and pauses them. */
async function expectAllPaused(rig: PauseRig, workload: Partial<Workload>): Promise<void> {
  const family = replica('family', `(${counting('child')}) & ${counting('main')}`, workload);
  const attempt = replica('attempt', counting('attempt'), { ...workload, run: { name: 'a-1' } });
  const ready = { command: shell(counting('check')), timeoutSeconds: 600 };
  await rig.run({ ...family, health: { ready } }, { ...attempt, service: 'job/a' }, bystander);
  await rig.call(
    'hook',
    'family',
    shell(`exec env -i ORION_VOLUME_DB="$ORION_VOLUME_DB" /bin/sh -c '${counting('hook')}'`),
  );
  await rig.call('exec', 'family', shell(counting('exec')));
  const names = ['main', 'child', 'attempt', 'check', 'hook', 'exec'];
  for (let round = 0; round < 2; round += 1) {
    for (const name of names) await rig.untilCounts(name);
    await rig.call('pause', hourMs);
    await expectStill(rig, names);
    expect(await rig.call('resume')).toBe(true);
  }
  expect(fs.readdirSync(join(rig.directory, 'pauses'))).toEqual([]);
}

describe.each(mechanisms())('with $name', (mechanism) => {
  const start = (): Promise<PauseRig> => new PauseRig(mechanism).start();

  test('a pause stops replicas, attempts, checks, hooks and exec programs of its volume, and nothing else', async () => {
    await expectAllPaused(await start(), {});
  });

  test('a hold takes over from a pause, and refuses the next', async () => {
    const rig = await start();
    await rig.run(writer, bystander);
    await rig.call('pause', hourMs);
    await rig.call('hold');
    expect(await rig.call('resume')).toBe(false);
    await expect(rig.call('pause', hourMs)).rejects.toThrow('frozen');
    await rig.untilCounts('clock', 5, 'other');
    await expectStill(rig, ['main']);
    await rig.call('endHold');
    await rig.untilCounts('main');
  });

  test('a replica continues if the agent hangs, if it is killed, and if its guard is killed too', async () => {
    const rig = await start();
    const pid = await rig.run(writer, bystander);

    await until('a short pause has begun', () => rig.call('pause', 500).then(() => true));
    rig.agent.kill('SIGSTOP');
    await rig.untilCounts('main');
    rig.agent.kill('SIGCONT');
    expect(await rig.call('resume')).toBe(false);

    await rig.call('pause', hourMs);
    expect(/^State:\tT/m.test(readOr(`/proc/${pid}/status`))).toBe(mechanism.name === 'signals');
    process.kill(rig.guard, 'SIGKILL');
    await rig.untilCounts('main');
    expect(await rig.call('resume')).toBe(false);

    await rig.call('pause', hourMs);
    await rig.kill();
    await rig.untilCounts('main');

    await rig.start();
    await rig.call('pause', hourMs);
    rig.agent.kill('SIGSTOP');
    process.kill(rig.guard, 'SIGKILL');
    await rig.kill();
    await expectStill(rig, ['main']);
    await rig.start();
    await rig.untilCounts('main');
    expect(isPidAlive(pid)).toBe(true);
  });

  test('a paused replica stops in order, is killed, and does not outlive its lease', async () => {
    const rig = await start();
    const orderly = replica('orderly', `trap 'exit 7' TERM; ${counting('orderly')}`, {
      stop: { signal: 'SIGTERM', graceSeconds: 3_600 },
    });
    await rig.run(orderly);
    await rig.untilCounts('orderly');
    await rig.call('pause', hourMs);
    await rig.call('assign', [{ ...orderly, desired: 'stopped' }]);
    expect(await rig.status('orderly', hasExited)).toMatchObject({ exitCode: 7 });
    expect(await rig.call('resume')).toBe(false);

    const stubborn = replica('stubborn', `trap '' TERM; ${counting('stubborn')}`, briefGrace);
    await rig.run(stubborn);
    await rig.untilCounts('stubborn');
    await rig.call('assign', [{ ...stubborn, desired: 'stopped' }]);
    await until('a pause has begun', () => rig.call('pause', 60_000).then(() => true));
    expect(await rig.status('stubborn', hasExited)).toMatchObject({ exitCode: 137 });
    await rig.call('resume');

    const pid = await rig.run({ ...writer, onIsolation: 'stop' });
    const leaseFile = await rig.call('leaseFile');
    await rig.call('pause', hourMs);
    rig.agent.kill('SIGSTOP');
    fs.writeFileSync(leaseFile, '1\n');
    const isKillPending = (): boolean => /^ShdPnd:\t\w*1\w\w$/m.test(readOr(`/proc/${pid}/status`));
    await until('the lease guard has killed it', () => !isPidAlive(pid) || isKillPending());
    await rig.kill();
    await until('it is gone', () => !isPidAlive(pid));
  });
});

describe('a pause', () => {
  const start = (): Promise<PauseRig> =>
    new PauseRig(present(mechanisms()[0], 'signals always work')).start();

  test('holds back replicas and hooks of its volume, and ends at its deadline', async () => {
    const rig = await start();
    await rig.run(writer);
    await rig.call('pause', hourMs);
    await rig.call('assign', [writer, replica('late', counting('late')), bystander]);
    await rig.call('hook', 'writer', shell(counting('hook')));
    await expectStill(rig, ['main']);
    expect([rig.countOf('late'), rig.countOf('hook')]).toEqual([0, 0]);
    expect(await rig.call('resume')).toBe(true);
    for (const name of ['late', 'hook']) await rig.untilCounts(name);

    await until('a short pause has begun', () => rig.call('pause', 300).then(() => true));
    await rig.untilCounts('main');
    expect(await rig.call('resume')).toBe(false);
  });

  test('suspends health checks', async () => {
    const rig = await start();
    let probes = 0;
    const server = createServer((_request, response) => response.end(String((probes += 1))));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const { port } = server.address() as AddressInfo;
    const live = { http: '/', port, everySeconds: 0.02, timeoutSeconds: 600 };
    await rig.run({ ...writer, health: { live } }, bystander);
    await until('the check runs', () => probes > 0);
    await rig.call('pause', hourMs);
    const before = probes;
    await expectStill(rig, ['main']);
    expect(probes).toBeLessThanOrEqual(before + 1); // One may have been in flight.
    expect(await rig.call('resume')).toBe(true);
    await until('the check runs again', () => probes > before + 1);
  });

  test('leaves a stopped process stopped, and is spoiled if one continues', async () => {
    const rig = await start();
    await rig.run(writer, bystander);
    await rig.call(
      'exec',
      'writer',
      shell(`echo $$ > "$ORION_VOLUME_DB/pid"; kill -STOP $$; ${counting('exec')}`),
    );
    const pid = await until('the program has stopped itself', () => {
      const its = Number(readOr(rig.pathOf('pid')));
      return /^State:\tT/m.test(readOr(`/proc/${its}/status`)) && its;
    });
    await rig.call('pause', hourMs);
    expect(await rig.call('resume')).toBe(true);
    await expectStill(rig, ['exec']);
    await rig.call('pause', hourMs);
    process.kill(pid, 'SIGCONT');
    expect(await rig.call('resume')).toBe(false);
  });

  test('knows the files that are mapped shared and writable', async () => {
    const rig = await start();
    const source = `import mmap, os, time
os.chdir(os.environ["ORION_VOLUME_DB"])
def mapped(name, access):
    with open(name, "w+b", buffering=0) as file:
        file.write(b"x")
        return mmap.mmap(file.fileno(), 1, access=access)
maps = [mapped("shared", mmap.ACCESS_WRITE), mapped("private", mmap.ACCESS_COPY), mapped("read", mmap.ACCESS_READ), mmap.mmap(-1, 1)]
open("done", "w").close()
time.sleep(3600)`;
    await rig.run(replica('mapper', `python3 -c '${source}' & wait`));
    await until('the files are mapped', () => fs.existsSync(rig.pathOf('done')));
    const inodes = [fs.statSync(rig.pathOf('shared')).ino];
    expect(await rig.call('mapped')).toEqual(inodes);
    await rig.call('pause', hourMs);
    expect(await rig.call('mapped')).toEqual(inodes);
  });
});

const obstacle = noContainers();
const engine = obstacle === undefined ? await TestEngine.start() : undefined;
afterAll(() => engine?.remove());
process.env['CONTAINER_HOST'] = `unix://${engine?.socket}`;

describe.skipIf(obstacle !== undefined)(`containers${obstacle === undefined ? '' : ` (${obstacle})`}`, () => {
  const container: Partial<Workload> = {
    ...briefGrace,
    runtime: 'container',
    image,
    path: '/',
    env: { ORION_VOLUME_DB: '/db' },
    volumes: [{ volume: 'db', target: '/db' }],
  };

  test.each(mechanisms())(
    'with $name, a pause stops them with their checks, hooks and exec programs',
    async (mechanism) => {
      // An agent asks the engine to stop the container of a hook, but does not wait for it.
      const allExited = () =>
        until(
          'no container runs',
          () => !/up|running|stopping/i.test(engine?.podman('ps', '--all', '--format={{.State}}') ?? ''),
        );
      await expectAllPaused(await new PauseRig(mechanism, allExited).start(), container);
    },
  );
});
