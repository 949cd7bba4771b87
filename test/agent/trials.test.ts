// The runs of a trial, and whom it blames. A scripted runtime stands in for the engine.

import { once } from 'node:events';
import * as fs from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { mountsWithin } from '../../agent/mounts/mount-points.ts';
import { ImageFault, NoIsolatedNetwork } from '../../agent/runtimes/isolated.ts';
import type { BesideEnd, Isolated, IsolateOptions } from '../../agent/runtimes/runtime.ts';
import { copyingTime, findDatabases } from '../../agent/trials/copy-up.ts';
import { TrialFailure } from '../../agent/trials/failure.ts';
import type { Purpose, TrialParts } from '../../agent/trials/preparation.ts';
import { runTrial } from '../../agent/trials/trial.ts';
import { type DataHost, withData } from '../../agent/updates/trial-data.ts';
import { messageOf } from '../../src/lib/errors.ts';
import type { Workload } from '../../src/model/objects.ts';
import type { TrialService } from '../../src/protocol/agent/backup-orders.ts';
import { SkippingClock } from '../lib/skipping-clock.ts';
import { spec } from '../state/lab.ts';

interface Conduct {
  /** It exits at once, with this output. */
  readonly exits?: string;
  /** With status 0. */
  readonly completes?: true;
  readonly onStart?: () => void;
  /** So many checks fail. */
  readonly failedChecks?: number;
  readonly outlastsGrace?: true;
  readonly refusal?: Error;
  readonly isAbsent?: true;
}

function scratch(): string {
  const directory = fs.mkdtempSync(join(tmpdir(), 'orion-trial-'));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  return directory;
}

/** Its image is `NAME:1`. */
function service(
  name: string,
  workload: Partial<Workload> = {},
  more: Partial<TrialService> = {},
): TrialService {
  const base = spec({ runtime: 'container', image: `${name}:1`, ports: [] });
  return {
    service: {
      assignmentId: name,
      service: name,
      index: 0,
      revision: 1,
      desired: 'running',
      workload: { ...base, files: [], stop: { signal: 'SIGTERM', graceSeconds: 0.1 }, ...workload },
      health: { ready: { command: ['check'] }, startSeconds: 0 },
    },
    deadlineSeconds: 0,
    after: [],
    commands: [],
    ...more,
  };
}

const updated = ({ service: running, ...rest }: TrialService): TrialService => ({
  ...rest,
  running,
  service: { ...running, workload: { ...running.workload, image: `${running.service}:2` } },
});

const volumes = [{ volume: 'data', target: '/data' }];
const upload = { source: '/mnt/nas', target: '/upload' };
const db = service('db', { volumes });

class Bench {
  readonly events: string[] = [];
  readonly started: Workload[] = [];
  readonly #conducts: Readonly<Record<string, Conduct>>;

  /** By image. */
  constructor(conducts: Readonly<Record<string, Conduct>> = {}) {
    this.#conducts = conducts;
  }

  async outcomeOf(purpose: Purpose, services: readonly TrialService[]): Promise<string> {
    const keep = async (text: string): Promise<string> => text;
    const container = {
      isolate: async (options: IsolateOptions) => this.#isolate(options),
      obtainIsolated: async ({ workload: { image = '', container: own } }: IsolateOptions['assigned']) => {
        if (this.#conducts[image]?.isAbsent && own?.pull === 'never') throw new Error('absent');
      },
    };
    const directory = scratch();
    const parts = {
      directory,
      clock: new SkippingClock(),
      runtimes: { container },
      masking: { message: keep, output: keep },
      sources: { prepare: async () => undefined },
    } as unknown as TrialParts;
    const { signal } = new AbortController();
    return runTrial(parts, { purpose, services, directory, signal, onActivity: () => {} }).then(
      (leftOut) => ['passed', ...leftOut].join(' without '),
      (error: unknown) => `${error instanceof TrialFailure ? 'failed' : 'impossible'}: ${messageOf(error)}`,
    );
  }

  #isolate({ assigned: { workload } }: IsolateOptions): Isolated {
    const { image = '' } = workload;
    const {
      exits,
      completes,
      failedChecks = 0,
      outlastsGrace,
      refusal,
      onStart,
    } = this.#conducts[image] ?? {};
    onStart?.();
    if (refusal !== undefined && workload.container?.network !== 'none') throw refusal;
    const failure = { words: 'exited with code 1', hasSucceeded: false, output: exits ?? '' };
    let end: BesideEnd | undefined =
      exits === undefined ? undefined : { ...failure, hasSucceeded: completes === true };
    let checks = 0;
    this.events.push(`start ${image}`);
    this.started.push(workload);
    return {
      pid: process.pid,
      check: undefined,
      exposedPorts: [],
      run: (_argv, onEnd) => {
        onEnd({ ...failure, hasSucceeded: ++checks > failedChecks });
        return () => {};
      },
      askToStop: async () => {
        this.events.push(`signal ${image}`);
        if (outlastsGrace === undefined) end = { ...failure, hasSucceeded: true };
        return 10; // Node handles SIGUSR1.
      },
      endOf: async () => end,
      stop: async () => {},
    };
  }
}

test('the running images start first, and stop in reverse order before a new one starts', async () => {
  const bench = new Bench();
  const web = service('web', { volumes }, { after: ['db'] });
  expect(await bench.outcomeOf('update', [updated(db), web])).toBe('passed');
  expect(bench.events.join(', ')).toBe(
    'start db:1, start web:1, signal web:1, signal db:1, start db:2, start web:1',
  );
});

test.each<[string, Record<string, Conduct>, RegExp]>([
  ['the new image exits', { 'db:2': { exits: 'too old' } }, /^failed: .*db exited[^]*too old/],
  ['it misses its deadline', { 'db:2': { failedChecks: 9 } }, /^failed: the command check of db/],
  ['it has no program', { 'db:2': { refusal: new ImageFault('no program') } }, /^failed: .*no program/],
  ['the engine fails', { 'db:2': { refusal: new Error('no engine') } }, /^impossible: .*no engine/],
  [
    'the running image exits',
    { 'db:1': { exits: 'no file' } },
    /^impossible: the running version[^]*no file/,
  ],
  [
    'the running image was killed while it stopped',
    { 'db:1': { outlastsGrace: true }, 'db:2': { exits: 'crashed' } },
    /^impossible: .*did not stop within[^]*crashed/,
  ],
  ['the new image copes with that', { 'db:1': { outlastsGrace: true } }, /^passed/],
])('the outcome of an update if %s', async (_name, conducts, outcome) => {
  expect(await new Bench(conducts).outcomeOf('update', [updated(db)])).toMatch(outcome);
});

test('a check may fail beyond the start period, until the deadline of a rollout', async () => {
  const bench = new Bench({ 'db:2': { failedChecks: 2 } });
  expect(await bench.outcomeOf('update', [updated({ ...db, deadlineSeconds: 300 })])).toBe('passed');
});

test.each<[Purpose, string, Partial<Workload>, string]>([
  ['update', 'bye', {}, 'passed'],
  ['update', 'bye', { ports: [{ name: 'http', target: 80 }] }, 'impossible'],
  ['restore', 'lookup example.com: no such host', {}, 'passed'],
  ['restore', 'no such table', {}, 'failed'],
  ['restore', 'Network is unreachable', { volumes }, 'failed[^]*give it the label'],
  ['rehearsal', 'Network is unreachable', {}, 'passed without side'],
  ['rehearsal', 'cannot write to /upload', { mounts: [upload] }, 'impossible[^]*ran without /mnt/nas'],
  ['rehearsal', 'Illegal instruction', { mounts: [upload] }, 'failed'],
  ['rehearsal', 'Illegal instruction', {}, 'failed'],
])(
  'in a trial for %s, a second service that exits with "%s" and has %j',
  async (purpose, exits, own, outcome) => {
    const services = [purpose === 'update' ? updated(db) : db, service('side', own, { after: ['db'] })];
    expect(await new Bench({ 'side:1': { exits } }).outcomeOf(purpose, services)).toMatch(
      new RegExp(`^${outcome}`),
    );
  },
);

test.skipIf(!fs.existsSync('/dev/net/tun'))(
  'services behind a tunnel that fails get a network of their own',
  async () => {
    const bench = new Bench({ 'vpn:1': { exits: 'bye' } });
    const behind = (name: string): TrialService =>
      service(name, { volumes, container: { network: 'service:vpn' } }, { after: ['vpn'] });
    const vpn = service('vpn', { volumes, devices: [{ source: '/dev/net/tun' }] });
    expect(await bench.outcomeOf('rehearsal', [vpn, behind('a'), behind('b')])).toBe('passed without vpn');
    expect(bench.started.map(({ image, container }) => [image, container?.network])).toEqual([
      ['vpn:1', undefined],
      ['a:1', undefined],
      ['b:1', 'service:a'],
    ]);
  },
);

test('a single container does without a network if the node cannot isolate one, and an app does not', async () => {
  const bench = new Bench({ 'db:1': { refusal: new NoIsolatedNetwork('no nft') } });
  expect(await bench.outcomeOf('restore', [db])).toBe('passed');
  expect(await bench.outcomeOf('restore', [db, service('web')])).toMatch(/^impossible: .*no nft/);
});

test('a service gets its read-only paths, but none with a socket, and only a restore test does without a missing one', async () => {
  const directory = scratch();
  const [file, run, missing] = [join(directory, 'conf'), join(directory, 'run'), join(directory, 'missing')];
  fs.writeFileSync(file, '');
  fs.mkdirSync(run);
  const server = createServer().listen(join(run, 'live'));
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const mounts = [file, run, missing, '/'].map(
    (source) => ({ source, target: source, readOnly: true }) as const,
  );
  const bench = new Bench();
  expect(await bench.outcomeOf('restore', [service('db', { mounts })])).toBe('passed');
  expect(bench.started[0]?.mounts?.map(({ source }) => source)).toEqual([file]);
  expect(await bench.outcomeOf('rehearsal', [service('db', { mounts })])).toMatch(
    /^failed: .*missing does not exist/,
  );
});

test.skipIf(mountsWithin('/sys').length < 2)(
  'a path with mounts below it is withheld, since those stay writable',
  async () => {
    const bench = new Bench();
    const mounts = [{ source: '/sys', target: '/host', readOnly: true } as const];
    expect(await bench.outcomeOf('rehearsal', [service('db', { mounts })])).toBe('passed');
    expect(bench.started.map((one) => one.mounts)).toEqual([undefined]);
  },
);

test('a path that cannot be searched for sockets is not mounted', async () => {
  const mounts = [{ source: scratch(), target: '/conf', readOnly: true } as const];
  vi.stubEnv('PATH', scratch());
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await new Bench().outcomeOf('rehearsal', [service('db', { mounts })])).toMatch(
    /^impossible: .*sockets/,
  );
});

test('a path that vanishes after the control is no fault of the new image', async () => {
  const source = join(scratch(), 'conf');
  fs.writeFileSync(source, '');
  const bench = new Bench({ 'db:1': { onStart: () => fs.rmSync(source) } });
  const mounts = [{ source, target: '/conf', readOnly: true } as const];
  expect(await bench.outcomeOf('update', [updated(service('db', { mounts }))])).toMatch(
    /^impossible: .*does not exist/,
  );
});

test('a new image may exit with status 0, unless the running one served', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const bench = new Bench({ 'web:2': { exits: 'usage', completes: true } });
  const outcomeWith = (ports: Workload['ports']): Promise<string> =>
    bench.outcomeOf('update', [db, updated(service('web', { ports, restart: 'on-failure' }))]);
  expect(await outcomeWith([])).toBe('passed');
  const { port: target } = server.address() as AddressInfo;
  expect(await outcomeWith([{ name: 'http', target }])).toMatch(/^failed: [^]*usage/);
});

test('a service does not wait for the port of another that joins its network', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port: target } = server.address() as AddressInfo;
  const { service: checked, ...rest } = service('vpn', { ports: [{ name: 'http', target }] });
  const vpn = { ...rest, service: { ...checked, health: undefined } };
  const web = service('web', { container: { network: 'service:vpn' } }, { after: ['vpn'] });
  let starts = 0;
  const bench = new Bench({ 'vpn:1': { onStart: () => ++starts === 2 && server.close() } });
  expect(await bench.outcomeOf('update', [vpn, updated(web)])).toBe('passed');
});

test('a failover gets the copy at once from a trial that is stuck, which still cleans up', async () => {
  const [loan, stuck] = [new AbortController(), new AbortController()];
  const events: string[] = [];
  const withGenerations: DataHost['withGenerations'] = (_volumes, _work, read) =>
    read([], loan.signal).finally(() => events.push('released'));
  const host = { liveOf: () => undefined, withGenerations } as unknown as DataHost;
  const trial = withData(host, [[{ name: 'data', uid: 'one' }]], new AbortController().signal, async () => {
    loan.abort(new Error('the copy has become the volume'));
    await once(stuck.signal, 'abort');
    events.push('cleaned up');
  }).catch((error: unknown) => events.push(messageOf(error)));
  await expect.poll(() => events).toEqual(['released']);
  stuck.abort();
  await trial;
  expect(events).toEqual(['released', 'cleaned up', 'the copy has become the volume']);
});

test('a rehearsal pulls no image, and gives way to another trial', async () => {
  const bench = new Bench({ 'db:1': { isAbsent: true }, 'slow:1': { failedChecks: Infinity } });
  expect(await bench.outcomeOf('rehearsal', [db])).toMatch(/^failed: .*does not have .* db:1/);
  const rehearsal = bench.outcomeOf('rehearsal', [service('slow', {}, { deadlineSeconds: Infinity })]);
  await expect.poll(() => bench.events).toContain('start slow:1');
  expect(await bench.outcomeOf('restore', [db])).toBe('passed');
  expect(await rehearsal).toMatch(/^impossible: it gave way/);
});

test('all files of a PostgreSQL count towards the space of a trial, and no others', async () => {
  const data = scratch();
  const files = ['18/docker/global/pg_control', '18/docker/base/1/2', 'photos/1'];
  for (const file of files) {
    fs.mkdirSync(join(data, file, '..'), { recursive: true });
    fs.writeFileSync(join(data, file), '12345');
  }
  const found = await findDatabases(data, new AbortController().signal);
  expect([found.files.toSorted(), found.bytes]).toEqual([files.slice(0, 2).toSorted(), 10]);
});

test('a deadline pauses while the disk fills, and a burst of other writes does not put it off', () => {
  const disk = { free: 10e9, ms: 0 };
  const excusedMs = copyingTime(
    () => disk.free,
    () => disk.ms,
  );
  const after = (ms: number, written: number): number => {
    disk.ms += ms;
    disk.free -= written;
    return excusedMs();
  };
  expect(after(1_000, 0)).toBe(0);
  expect(after(1_000, 5e6)).toBe(500);
  expect(after(1_000, 6e9)).toBe(1_500);
  expect(after(1_000, -1e9)).toBe(1_500);
});
