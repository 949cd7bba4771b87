// What a restore test starts, and how it decides.

import { once } from 'node:events';
import { expect, test } from 'vitest';
import { forIsolation, isolatedApp } from '../../agent/runtimes/isolated.ts';
import type { Isolated } from '../../agent/runtimes/runtime.ts';
import { awaitCheck, awaitCommand } from '../../agent/trials/check.ts';
import { withinMemory } from '../../agent/trials/memory.ts';
import type { Workload } from '../../src/model/objects.ts';
import type { Health } from '../../src/model/services/health.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { SkippingClock } from '../lib/skipping-clock.ts';
import { spec } from '../state/lab.ts';

const assignedOf = (workload: Partial<Workload>, health?: Health): Assigned => ({
  assignmentId: 'db-0-a',
  service: 'db',
  index: 0,
  revision: 1,
  desired: 'running',
  workload: { ...spec({ runtime: 'container', image: 'db:1', ports: [] }), files: [], ...workload },
  ...(health && { health }),
});

test('an isolated container keeps its volumes, read-only mounts and /dev/net/tun, and nothing that leads to its node or its app', () => {
  const volumes = [{ volume: 'db', target: '/data' }];
  const readOnly = (source: string) => ({ source, target: source, readOnly: true }) as const;
  const live = assignedOf({
    app: 'shop',
    volumes,
    mounts: [{ source: '/srv', target: '/srv' }, readOnly('/etc/db.conf'), readOnly('/run/docker.sock')],
    devices: [{ source: '/dev/sda' }, { source: '/dev/net/tun' }],
    container: { user: '7', privileged: true, network: 'host', pid: 'host', labels: { a: 'b' } },
  });
  const mountRules = { directories: ['/srv'] };
  const { workload, ...isolated } = forIsolation({ ...live, mountRules }, 0);
  expect([workload.mounts, workload.devices]).toEqual([
    [readOnly('/etc/db.conf')],
    [{ source: '/dev/net/tun' }],
  ]);
  expect([workload.app, workload.volumes, workload.container]).toEqual([isolatedApp, volumes, { user: '7' }]);
  expect(isolated.mountRules).toEqual(mountRules);
});

test('in an app, it keeps its names and the namespaces of other containers, but none of the node', () => {
  const optionsOf = (container: Workload['container']): unknown =>
    forIsolation(assignedOf({ app: 'shop', ...(container && { container }) }), 1).workload.container;
  expect(optionsOf({ network: 'host', pid: 'host', aliases: ['db'], privileged: true })).toEqual({
    aliases: ['db'],
  });
  expect(optionsOf({ network: 'service:vpn', ipc: 'host' })).toEqual({ network: 'service:vpn' });
});

test('a trial does not start without the memory that it reserves, and ends when the node runs short', async () => {
  let spare = 2 ** 20;
  const work = async (signal: AbortSignal): Promise<void> => {
    spare = -1;
    await once(signal, 'abort');
    throw new Error('aborted');
  };
  await expect(withinMemory(2 ** 21, work, () => spare)).rejects.toThrow(/2Mi.*1Mi/);
  await expect(withinMemory(2 ** 20, work, () => spare)).rejects.toThrow(/short of memory/);
});

const ready = { ready: { command: ['health'] } };

/** Each run takes the next of `outcomes`. */
test.each<[string, { health?: Health; command?: string[]; hasExited?: true }, boolean[], string[], unknown]>([
  ['repeats the health check', { health: ready }, [false, true], ['health', 'health'], undefined],
  [
    'needs only its command',
    { health: ready, command: ['sql'] },
    [false, true],
    ['health', 'sql'],
    undefined,
  ],
  [
    'fails when its command fails in a healthy service',
    { health: ready, command: ['sql'] },
    [true, false],
    ['health', 'sql'],
    'the command sql of db failed:\noutput',
  ],
  [
    'fails when the time to start has passed',
    { health: { startSeconds: 0 }, command: ['sql'] },
    [false],
    ['sql'],
    expect.stringContaining('the command sql of db failed'),
  ],
  [
    'fails when the service has exited',
    { command: ['sql'], hasExited: true },
    [true],
    ['sql'],
    expect.stringContaining('the service db failed'),
  ],
])('a restore test %s', async (_name, { health, command, hasExited }, outcomes, expectedRuns, problem) => {
  const runs: string[] = [];
  const failure = { words: 'failed', hasSucceeded: false, output: 'output' };
  const isolated: Isolated = {
    pid: 0,
    check: undefined,
    exposedPorts: [],
    run: (argv, onEnd) => {
      onEnd({ ...failure, hasSucceeded: outcomes[runs.length] === true });
      runs.push(...argv);
      return () => {};
    },
    endOf: () => Promise.resolve(hasExited && failure),
    stop: () => Promise.resolve(),
  };
  const { signal } = new AbortController();
  const options = {
    assigned: assignedOf({}, health),
    directory: '',
    ports: {},
    signal,
    clock: new SkippingClock(),
  };
  const isLate = (): boolean => health?.startSeconds === 0;
  const found = command
    ? awaitCommand(isolated, options, command, isLate)
    : awaitCheck(isolated, options, isLate);
  expect(await found).toEqual(problem);
  expect(runs).toEqual(expectedRuns);
});
