// The agent's use of restic, against the version of this machine and a current one.

import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Backups, type BackupsOptions } from '../../agent/volume-backups/backups.ts';
import { failureIn, KeptLabels } from '../../agent/volume-backups/failures.ts';
import { BackupFiles } from '../../agent/volume-backups/files.ts';
import { probeTarget } from '../../agent/volume-backups/identity.ts';
import { checkRepository, listRepository } from '../../agent/volume-backups/queries.ts';
import { applyRetention } from '../../agent/volume-backups/removal.ts';
import {
  listSnapshots,
  type OpenRepository,
  openRepository,
  prepareRepository,
  restoreSnapshot,
  writeSnapshot,
} from '../../agent/volume-backups/repository.ts';
import { StateUpload } from '../../agent/volume-backups/state-upload.ts';
import { unpackedVersionIn } from '../../agent/volume-backups/versions.ts';
import { LeaderClock } from '../../agent/volumes/clocks.ts';
import { newestBackups, type StoredBackup } from '../../src/cli/install/state-repository.ts';
import type { Volume } from '../../src/model/objects.ts';
import { doubtAfterLoss } from '../../src/model/volumes/losses.ts';
import { parseCredentials, withRestCredentials } from '../../src/model/volumes/target-credentials.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { sealSecretFor } from '../../src/platform/pki/secrets.ts';
import type { BackupOrder, BackupOutcome, Repository } from '../../src/protocol/agent/backup-orders.ts';
import { temporaryDirectory } from '../agent/rig.ts';
import { canMountTmpfs, mountTmpfs } from '../e2e/mounts.ts';
import { freePorts } from '../e2e/ports.ts';
import { until } from '../e2e/until.ts';
import {
  currentRestic,
  rclone,
  restServer,
  s3Credentials,
  secretKey,
  serveAppendOnly,
  serveRest,
  serveS3,
  systemRestic,
} from './backup-tools.ts';

const password = 'the-password-of-restic';
const work = { signal: new AbortController().signal, onProgress: (): void => {} };

const timeOf = (day: number): string => `2020-01-${String(day).padStart(2, '0')}T03:00:00.250Z`;
const keep = { daily: 1, weekly: 0, monthly: 0 };

afterEach(() => vi.unstubAllEnvs());

/** An agent's directory, with a repository in it. */
class Bench {
  readonly directory = temporaryDirectory();
  readonly clock = new LeaderClock();
  location = join(this.directory, 'repository');
  readonly #box = newBoxKeys();
  readonly #program: string;

  constructor(program = 'restic') {
    this.#program = program;
    vi.stubEnv('PATH', `${dirname(program)}:${process.env['PATH']}`);
    fs.writeFileSync(join(this.directory, 'credentials.json'), JSON.stringify({ box: this.#box }));
  }

  open(repository = this.repositoryWith(password)): Promise<OpenRepository> {
    return openRepository(this, repository, work.signal);
  }

  /** `day` is of January 2020. Returns the agent's response. */
  async backUpState(
    day: number,
    reason: string,
    keep = 1,
    repository = this.repositoryWith(password),
  ): ReturnType<StateUpload['onStep']> {
    const upload = new StateUpload(this.directory, this.clock);
    const order = { repository, clusterId: 'c', name: `${reason}-${day}`, reason, time: timeOf(day), keep };
    return upload.onStep({ offset: 0, order }, work.signal);
  }

  /** Of its snapshots, newest first. */
  async days(): Promise<number[]> {
    return ((await listSnapshots(await this.open(), work.signal)) ?? []).map(({ time }) =>
      new Date(time).getUTCDate(),
    );
  }

  /** A directory `data`, as a node has one. */
  data(node: string, files: Readonly<Record<string, string>>): string {
    const data = join(this.directory, node, 'data');
    fs.mkdirSync(data, { recursive: true });
    for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(data, name), text);
    return data;
  }

  /** The steps of the agent. `day` is of January 2020. */
  async backUp(data: string, day: number, changes: Partial<BackupOrder> = {}): Promise<BackupOutcome> {
    const order: BackupOrder = {
      id: 'task',
      volume: { name: 'db', uid: 'first' },
      repository: this.repositoryWith(password),
      reason: 'scheduled',
      expectedBytes: 0,
      isYoung: true,
      isOnOwner: false,
      ...changes,
    };
    const repository = await this.open(order.repository);
    const earlier = await prepareRepository(repository, work.signal);
    const outcome = await writeSnapshot(repository, { order, earlier, data, time: timeOf(day) }, work);
    const retentionError = await applyRetention(repository, order, { ...outcome, earlier, ...work });
    return { ...outcome, ...(retentionError !== undefined && { retentionError }) };
  }

  /** As an operator runs it. */
  byHand(...args: readonly string[]): string {
    return execFileSync(this.#program, args, { env: this.#environment, encoding: 'utf8' });
  }

  /** Leaves a lock with this host name, whose process is not on this machine. */
  async leaveLock(): Promise<void> {
    const restic = spawn(this.#program, ['backup', '--stdin'], { env: this.#environment });
    onTestFinished(() => void restic.kill('SIGKILL'));
    await until('it holds a lock', () => this.locks().length > 0);
    restic.kill('SIGKILL');
    await once(restic, 'exit');
  }

  locks(): string[] {
    return fs.readdirSync(join(this.location, 'locks')).filter((name) => /^[\da-f]{64}$/.test(name));
  }

  get #environment(): NodeJS.ProcessEnv {
    return { RESTIC_REPOSITORY: this.location, RESTIC_PASSWORD: password, HOME: this.directory };
  }

  repositoryWith(key: string): Repository {
    const sealed = sealSecretFor({ generation: 1, publicKey: this.#box.publicKey }, 'key', Buffer.from(key));
    return { target: 'nas', location: this.location, password: sealed };
  }
}

test.skipIf(systemRestic === undefined)(
  'the backup that finds a shrink removes none of its group',
  async () => {
    const [shrunk, bench] = [new Bench(systemRestic), new Bench(systemRestic)];
    const volumes = [
      {
        name: 'files',
        uid: 'other',
        data: shrunk.data('n1', {}),
        location: shrunk.location,
        expectedBytes: 1e6,
      },
      {
        name: 'db',
        uid: 'first',
        data: bench.data('n1', { rows: '' }),
        location: bench.location,
        expectedBytes: 0,
      },
    ];
    await bench.backUp(bench.data('n1', {}), 1);
    const held = volumes.map(({ uid, data }) => ({ uid, data, generation: { time: timeOf(20) } }));
    const host = {
      layout: { clock: bench.clock, versions: { read: () => undefined } },
      withGenerations: (_ids: unknown, _work: unknown, use: (...args: unknown[]) => unknown) =>
        use(held, work.signal),
      onChange: () => {},
    };
    const agent = new Backups({
      directory: bench.directory,
      host,
      log: () => {},
    } as unknown as BackupsOptions);
    const backups = volumes.map(({ name, uid, location, expectedBytes }) => ({
      id: name,
      volume: { name, uid },
      repository: { ...bench.repositoryWith(password), location },
      reason: 'scheduled',
      isOnOwner: true,
      keep,
      expectedBytes,
    }));
    agent.onOrders({ restic: { backups }, groups: [{ volumes }] } as unknown as Parameters<
      Backups['onOrders']
    >[0]);
    await until('both have ended', () => agent.state().results?.length === 2);
    expect(agent.state().results?.map(({ error }) => error)).toEqual([undefined, undefined]);
    expect(await bench.days()).toEqual([20, 1]);
  },
  120_000,
);

describe.for([
  ['the restic of this machine', systemRestic],
  ['a current restic', currentRestic],
] as const)('%s', ([, program]) => {
  test.skipIf(program === undefined)(
    'lists, reads, packs and unpacks one path that looks like a pattern',
    async () => {
      const bench = new Bench(program);
      const content = 'text'.repeat(1e6); // More than a pipe holds.
      const name = '[a]*, "ü"\\ ';
      const directory = join(bench.data('n1', {}), 'd');
      fs.mkdirSync(directory, 0o710);
      for (const one of [name, `${name}-wal`, 'a, "ü" ']) fs.writeFileSync(join(directory, one), content);
      const { snapshot } = await bench.backUp(dirname(directory), 1);
      const repository = await bench.open();
      const at = (path: string): BackupFiles => new BackupFiles(repository, { snapshot, path, ...work });
      expect((await at('').list()).files).toMatchObject([{ name: 'd', type: 'directory' }]);
      expect((await at('d').list('/2')).files).toMatchObject([{ name: 'a, "ü" ', sizeBytes: 4e6 }]);
      expect((await at('').list('c')).files).toMatchObject([{ name: 'd' }]);
      expect((await at('').list('d')).files).toEqual([]);
      await expect(at('e').list()).rejects.toMatchObject({ code: 'NOT_FOUND' });
      const output = new PassThrough();
      const received = buffer(output);
      await at(`d/${name}`).download(output);
      output.end();
      expect((await received).equals(Buffer.from(`4000000\n${content}`))).toBe(true);
      const tar = new PassThrough();
      const packed = buffer(tar);
      await at('d').dump(tar);
      tar.end();
      const fromTar = fs.mkdtempSync(join(bench.directory, 'tar'));
      execFileSync('tar', ['-x', '-C', fromTar], { input: await packed });
      expect(execFileSync('diff', ['-r', directory, join(fromTar, 'data/d')], { encoding: 'utf8' })).toBe('');
      const unpacked = join(bench.directory, 'data/d');
      await at(`d/${name}`).unpack(dirname(unpacked));
      expect([fs.readdirSync(unpacked), fs.statSync(unpacked).mode & 0o777]).toEqual([
        [name, `${name}-wal`],
        0o710,
      ]);
    },
  );

  test.skipIf(program === undefined)('keeps one series for all nodes, and restores it', async () => {
    const bench = new Bench(program);
    const first = await bench.backUp(bench.data('n1', { rows: 'old' }), 1);
    expect(first).toMatchObject({ sizeBytes: 3, isNewRepository: true, isSuccessor: false });

    // Another restic's lock blocks retention, but no backup. Its process may be on another machine with this host name.
    await bench.leaveLock();
    const data = bench.data('n2', { rows: 'new rows' });
    const blocked = await bench.backUp(data, 4, { keep });
    expect(blocked.retentionError).toMatch(/another restic has locked/);
    // Once it has expired, it blocks nothing.
    const later = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 31 * 60_000);
    await prepareRepository(await bench.open(), work.signal).finally(() => later.mockRestore());
    expect(bench.locks()).toEqual([]);
    fs.symlinkSync('/nowhere', join(data, 'link'));
    fs.chmodSync(data, 0o750);
    const last = await bench.backUp(data, 7, { keep, isOnOwner: true });
    expect([last.retentionError, bench.locks()]).toEqual([undefined, []]);

    // The empty successor of a lost volume removes none of its backups. Nor does a collapse.
    const successor = { keep, volume: { name: 'db', uid: 'second' } };
    const empty = bench.data('n3', {});
    expect(await bench.backUp(empty, 10, successor)).toMatchObject({ sizeBytes: 0, isSuccessor: true });
    await bench.backUp(empty, 13, { keep, expectedBytes: last.sizeBytes });
    expect(JSON.parse(bench.byHand('snapshots', '--json'))).toMatchObject(
      [7, 10, 13].map((day) => ({
        time: timeOf(day).replace('0Z', 'Z'),
        hostname: 'orion',
        paths: ['/proc/self/cwd/data'],
      })),
    );

    const restored = join(bench.directory, 'data');
    await restoreSnapshot(await bench.open(), { snapshot: last.snapshot, data: restored }, work);
    expect(fs.readFileSync(join(restored, 'rows'), 'utf8')).toBe('new rows');
    expect(fs.readlinkSync(join(restored, 'link'))).toBe('/nowhere');
    expect(fs.statSync(restored).mode & 0o777).toBe(0o750);

    await expect(listSnapshots(await bench.open(bench.repositoryWith('wrong')), work.signal)).rejects.toThrow(
      /the secret "key" is not the password of/,
    );
  });

  test.skipIf(program === undefined)(
    'keeps the last backup before a loss, and marks the later ones',
    async () => {
      const bench = new Bench(program);
      const rows = bench.data('n1', { rows: 'all rows' });
      await bench.backUp(rows, 1);
      const { snapshot } = await bench.backUp(rows, 2);
      // As in a restored cluster, which knows only the time.
      const lossTime = timeOf(3);
      const empty = bench.data('n2', {});
      await bench.backUp(empty, 20, { keep, losses: [{ time: lossTime }], lossTime });
      expect(await bench.days()).toEqual([20, 2]);

      // After a fire, the repository alone shows it.
      const { snapshots } = await listRepository(
        bench,
        { repository: bench.repositoryWith(password) },
        work.signal,
      );
      const unaware = { metadata: { name: 'db' }, status: {} } as Volume;
      expect(doubtAfterLoss(unaware, snapshots)).toContain(`--at ${snapshot}\` for the last one before`);

      await bench.backUp(empty, 30, { keep });
      expect(await bench.days()).toEqual([30]);
    },
  );

  test.skipIf(program === undefined)(
    'keeps young backups of the state, and all while the clocks differ',
    async () => {
      const bench = new Bench(program);
      await bench.backUpState(1, 'manual');
      await bench.backUpState(2, 'daily');
      await bench.backUpState(3, 'manual');
      bench.clock.onLeaderTime(Date.now() + 1e11);
      expect(await bench.backUpState(5, 'daily')).toMatchObject({
        retentionError: expect.stringContaining('clock'),
      });
      bench.clock.onLeaderTime(Date.now());
      expect(await bench.backUpState(6, 'daily')).toEqual({});
      expect(await bench.days()).toEqual([6, 5, 3, 1]);
    },
  );

  test.skipIf(program === undefined || rclone === undefined)(
    'stores backups on an append-only server, and says why old ones stay',
    async () => {
      const [ofVolume, ofState] = [new Bench(program), new Bench(program)];
      const server = await serveAppendOnly(temporaryDirectory());
      [ofVolume.location, ofState.location] = [`${server}/db`, `${server}/_cluster`];
      const data = ofVolume.data('n1', { rows: 'old' });
      await Promise.all([ofVolume.backUp(data, 1), ofState.backUpState(1, 'daily')]);
      const outcomes = await Promise.all([
        ofVolume.backUp(data, 4, { keep }),
        ofState.backUpState(4, 'daily'),
      ]);
      const retentionError = expect.stringMatching(/^(?!.*\.go:).*keep: off/);
      expect(outcomes).toMatchObject([{ retentionError }, { retentionError }]);
      expect([outcomes[1], await ofState.days()]).toEqual([
        expect.not.objectContaining({ error: expect.anything() }),
        [4, 1],
      ]);
    },
    300_000,
  );

  test.skipIf(program === undefined)('removes the lock of its own killed restic at once', async () => {
    const bench = new Bench(program);
    const repository = await bench.open();
    await prepareRepository(repository, work.signal);
    const data = bench.data('n1', { huge: '' });
    fs.truncateSync(join(data, 'huge'), 2 ** 40);
    const killed = repository.restic(['backup', data], work).catch(() => {});
    await until('it holds a lock', () => bench.locks().length > 0);
    process.kill(Number(fs.readFileSync(repository.writerFile, 'utf8')), 'SIGKILL');
    await killed;
    expect(bench.locks()).toHaveLength(1);
    await prepareRepository(repository, work.signal);
    expect(bench.locks()).toEqual([]);
  });

  test.skipIf(program === undefined || restServer === undefined || rclone === undefined)(
    'finds a volume whose name rest-server reserves, also on rclone and on its disk',
    { timeout: 240_000 },
    async () => {
      const [bench, disk] = [new Bench(program), temporaryDirectory()];
      const [own, other] = [await serveRest(disk), await serveAppendOnly(disk)];
      const data = bench.data('n1', { rows: 'old' });
      const backUpTo = async (location: string, day: number): Promise<boolean> => {
        bench.location = location;
        return (await bench.backUp(data, day)).isNewRepository;
      };
      expect([await backUpTo(`${own}/data`, 1), await backUpTo(`${disk}/data`, 2)]).toEqual([true, false]);
      // As an earlier release has named it.
      expect([await backUpTo(`${disk}/keys`, 1), await backUpTo(`${other}/keys`, 2)]).toEqual([true, false]);
      expect([await bench.days(), fs.readdirSync(disk)]).toEqual([
        [2, 1],
        ['data_', 'keys'],
      ]);
      bench.location = `${other}/unusable/data`;
      bench.byHand('init');
      expect(await backUpTo(bench.location, 1)).toBe(true);
    },
  );

  test.skipIf(program === undefined)('a test fails where restic can read, but not write', async () => {
    const { directory } = new Bench(program);
    const place = { location: join(directory, '_target') };
    const { id = '' } = await probeTarget(directory, place, { create: true, isTest: true });
    const sight = (isTest: boolean) => probeTarget(directory, place, { create: false, isTest });
    expect(await sight(true)).toMatchObject({ id });
    // Permissions would not stop root.
    fs.rmdirSync(join(place.location, 'locks'));
    fs.symlinkSync('absent/locks', join(place.location, 'locks'));
    expect(await sight(false)).toMatchObject({ id });
    expect((await sight(true)).error).toMatch(/^restic cat failed.*locks/);
  });

  test.skipIf(program === undefined || rclone === undefined)(
    'a test names wrong credentials, and a missing restic',
    async () => {
      const bench = new Bench(program);
      const s3 = await serveS3();
      onTestFinished(() => s3.stop());
      const sight = (lines: string) => {
        const place = {
          location: `${s3.repository}/_target`,
          credentials: bench.repositoryWith(lines).password,
        };
        return probeTarget(bench.directory, place, { create: true, isTest: true });
      };
      expect((await sight(s3Credentials.replace(secretKey, 'mistyped'))).error).toMatch(
        /^restic \w+ failed.*(signature|denied)/i,
      );
      expect(await sight(s3Credentials)).toHaveProperty('id');
      const mayBeMissing = async (location: string, lines = s3Credentials): Promise<boolean | undefined> => {
        const place = { location, credentials: bench.repositoryWith(lines).password };
        const manner = { create: false, isTest: true, isKnown: true };
        return (await probeTarget(bench.directory, place, manner)).mayBeMissing;
      };
      expect(await mayBeMissing(`${s3.repository}/gone`)).toBe(true);
      expect(await mayBeMissing(`${s3.repository}/_target`, s3Credentials.replace(secretKey, 'old'))).toBe(
        false,
      );
      expect(await mayBeMissing(`rest:http://127.0.0.1:${(await freePorts(1))[0]}/_target`)).toBe(false);
      vi.stubEnv('PATH', bench.directory);
      expect(await sight(s3Credentials)).toEqual({
        error: expect.stringContaining('apt install restic'),
        mountDepth: 0,
      });
    },
  );

  test.skipIf(program === undefined)('needs the identity of the target, and checks the data', async () => {
    const bench = new Bench(program);
    const place = { location: join(bench.directory, '_target') };
    const data = bench.data('n1', { rows: 'old' });
    expect((await probeTarget(bench.directory, place, { create: false })).id).toBeUndefined();
    const { id = '' } = await probeTarget(bench.directory, place, { create: true });
    const repository = { ...bench.repositoryWith(password), identity: { ...place, id } };
    await expect(
      bench.backUp(data, 1, { repository: { ...repository, identity: { ...place, id: 'other' } } }),
    ).rejects.toThrow(/is missing/);
    await expect(bench.backUp(data, 1, { repository: { ...repository, isKnown: true } })).rejects.toThrow(
      /has vanished/,
    );
    expect(fs.existsSync(bench.location)).toBe(false);

    await bench.backUp(data, 1, { repository });
    const request = { repository, subset: { part: 1, parts: 1 } };
    const check = (): Promise<object> => checkRepository(bench, request, work.signal);
    expect(await check()).not.toHaveProperty('error');
    fs.rmSync(join(bench.location, 'index'), { recursive: true });
    expect(await check()).toHaveProperty('error');
  });
});

describe.skipIf(!canMountTmpfs || currentRestic === undefined)('on a small disk', () => {
  const MiB = 1_024 ** 2;

  /** Backs up the file `big`. Returns the two ways to restore it into `data`, on a disk of 16 MiB. */
  async function backedUp(program: string | undefined, content: Buffer, size = content.length) {
    const bench = new Bench(program);
    const file = join(bench.data('n1', {}), 'big');
    fs.writeFileSync(file, content);
    fs.truncateSync(file, size);
    const { snapshot } = await bench.backUp(dirname(file), 1);
    const data = join(bench.directory, 'disk/data');
    onTestFinished(mountTmpfs(dirname(data), 16));
    const repository = await bench.open();
    const restores = [
      () => restoreSnapshot(repository, { snapshot, data }, work),
      () => new BackupFiles(repository, { snapshot, path: 'big', ...work }).unpack(data),
    ];
    return { file, data, restores };
  }

  test('a longer sparse file is restored, with its volume or alone', async () => {
    const { file, data, restores } = await backedUp(currentRestic, randomBytes(MiB), 40 * MiB);
    for (const restore of restores) {
      await restore();
      expect(fs.readFileSync(join(data, 'big')).equals(fs.readFileSync(file))).toBe(true);
      fs.rmSync(data, { recursive: true });
    }
  });

  test.each([
    ['random', () => randomBytes(20 * MiB)],
    ['compressible', () => Buffer.alloc(20 * MiB, 'text')],
  ])('%s data that does not fit is refused, and leaves nothing', async (_, content) => {
    const { data, restores } = await backedUp(currentRestic, content());
    for (const restore of restores)
      await expect(restore()).rejects.toThrow(/needs up to .* free some space$/);
    expect(fs.readdirSync(dirname(data))).toEqual([]);
  });

  test.skipIf(systemRestic === undefined)(
    'the restic of this machine restores it, or is named as the cause',
    async () => {
      const { data, restores } = await backedUp(systemRestic, randomBytes(MiB), 40 * MiB);
      const keepsHoles = execFileSync('restic', ['restore', '--help']).includes('--sparse');
      for (const restore of restores) {
        const outcome = await restore().then(() => 'restored', String);
        expect(outcome).toMatch(keepsHoles ? /^restored$/ : /restic 0\.15 .* sparse files/);
        fs.rmSync(data, { recursive: true, force: true });
      }
    },
  );
});

test.skipIf(systemRestic === undefined)('an aborted restic ends, and leaves no lock', async () => {
  const bench = new Bench(systemRestic);
  const repository = await bench.open();
  await prepareRepository(repository, work.signal);
  const data = bench.data('n1', { huge: '' });
  fs.truncateSync(join(data, 'huge'), 2 ** 40);
  const abort = new AbortController();
  const onLine = (): void => abort.abort(new Error('it is not wanted'));
  await expect(
    repository.restic(['backup', '--json', data], { signal: abort.signal, onLine }),
  ).rejects.toThrow(/not wanted/);
  expect(bench.locks()).toEqual([]);
});

test.skipIf(systemRestic === undefined)(
  'a repository is created whatever restic says about a missing one',
  async () => {
    const wrapper = join(temporaryDirectory(), 'restic');
    fs.writeFileSync(
      wrapper,
      `#!/bin/sh\n${systemRestic} "$@" 2> /dev/null || { echo 'unheard of' >&2; exit 1; }\n`,
      { mode: 0o755 },
    );
    const bench = new Bench(wrapper);
    const data = bench.data('n1', { rows: 'old' });
    expect(await bench.backUp(data, 1)).toMatchObject({ isNewRepository: true });
    // The same failure for a repository that exists destroys nothing.
    await expect(bench.backUp(data, 2, { repository: bench.repositoryWith('wrong') })).rejects.toThrow(
      /unheard of/,
    );
    expect(await bench.days()).toEqual([1]);
  },
);

describe.skipIf(systemRestic === undefined)('after a takeover on day 2', () => {
  const lineage = [{ id: 'new', time: timeOf(2) }];

  /** The repository `name` as each side gets it. */
  async function sidesOf(bench: Bench, name: string): Promise<Record<'old' | 'taken', Repository>> {
    const place = { location: join(bench.directory, '_target') };
    const { id = '' } = await probeTarget(bench.directory, place, { create: true });
    const old = {
      ...bench.repositoryWith(password),
      location: join(bench.directory, name),
      identity: { id, ...place },
    };
    return { old, taken: { ...old, lineage } };
  }

  /** The days of its backups, negative for those of the other side. */
  async function daysFor(bench: Bench, repository: Repository): Promise<number[]> {
    const { snapshots } = await listRepository(bench, { repository }, work.signal);
    return snapshots.map(({ time, isOfOtherSide }) => new Date(time).getUTCDate() * (isOfOtherSide ? -1 : 1));
  }

  test('each side removes only its own backups of a volume', { timeout: 240_000 }, async () => {
    const bench = new Bench();
    const { old, taken } = await sidesOf(bench, 'db');
    const data = bench.data('n1', { rows: 'rows' });
    await bench.backUp(data, 1, { repository: old });
    // The new side has no backup of the volume yet, so only its mark saves the first one.
    expect(await bench.backUpState(2, 'daily', 1, { ...taken, location: bench.location })).toEqual({});
    await bench.backUp(data, 5, { repository: old });
    await bench.backUp(data, 6, { repository: taken });
    await bench.backUp(data, 10, { repository: old, keep });
    expect(await daysFor(bench, old)).toEqual([10, -6, 1]);
    await bench.backUp(data, 15, { repository: taken, keep });
    expect(await daysFor(bench, taken)).toEqual([15, -10, 1]);
  });

  test('so it is with the state, even if the names of backups are equal', { timeout: 240_000 }, async () => {
    const bench = new Bench();
    const { old, taken } = await sidesOf(bench, 'state');
    for (const [day, side] of [
      [1, old],
      [5, taken],
      [5, old],
      [10, old],
    ] as const)
      expect(await bench.backUpState(day, 'daily', 1, side)).toEqual({});
    expect(await daysFor(bench, taken)).toEqual([-10, 5, 1]);
  });

  test('and with a rehearsed recovery, while the original lives', { timeout: 240_000 }, async () => {
    const bench = new Bench();
    const of = (clusterId: string): Repository => ({ ...bench.repositoryWith(password), clusterId });
    const data = bench.data('n1', { rows: 'rows' });
    await bench.backUp(data, 1, { repository: of('original') });
    await bench.backUp(data, 2, { repository: of('rehearsal') });
    expect(await daysFor(bench, of('original'))).toEqual([-2, 1]);
    await bench.backUp(data, 5, { repository: of('original') });
    await bench.backUp(data, 10, { repository: of('rehearsal'), keep });
    expect(await daysFor(bench, of('original'))).toEqual([-10, 5]);
  });
});

test('after a fire, the state is that of the latest takeover, and rivals are left to the user', () => {
  const of = (side?: string, ...after: string[]): StoredBackup => ({
    snapshot: '',
    name: '',
    clusterId: 'c',
    time: timeOf(1),
    side,
    after,
  });
  const sidesIn = (...backups: StoredBackup[]): unknown => newestBackups(backups).map(({ side }) => side);
  expect(sidesIn(of(), of())).toEqual([undefined]);
  expect(sidesIn(of(), of('a'), of('b', 'a'), of('b', 'a'))).toEqual(['b']);
  expect(sidesIn(of('a'), of(), of('rival'))).toEqual(['a', 'rival']);
  expect(sidesIn({ ...of(), time: timeOf(2) }, of('a'))).toEqual(['a']);
  expect(sidesIn({ ...of(), time: timeOf(20) }, of('given up'))).toEqual([undefined, 'given up']);
});

test.skipIf(currentRestic === undefined || process.getuid?.() !== 0)(
  'a current restic leaves the labels of SELinux to the machine of a restore',
  async () => {
    const bench = new Bench(currentRestic);
    const data = bench.data('n1', { rows: 'old' });
    for (const name of ['security.selinux', 'user.rating'])
      execFileSync('setfattr', ['-n', name, '-v', 'five', join(data, 'rows')]);
    const { snapshot } = await bench.backUp(data, 1);
    const restored = join(bench.directory, 'data');
    await restoreSnapshot(await bench.open(), { snapshot, data: restored }, work);
    expect(execFileSync('getfattr', ['-m', '-', 'rows'], { cwd: restored, encoding: 'utf8' }).trim()).toBe(
      '# file: rows\nuser.rating',
    );
  },
);

test('a restore of restic 0.17 has succeeded if it could only not remove labels', () => {
  const label = 'ignoring error for /data: xattr.LRemove /tmp/data security.selinux: permission denied';
  const passes = (...lines: string[]): boolean => {
    const labels = new KeptLabels();
    for (const line of lines) labels.onLine(line);
    return labels.areAllErrors;
  };
  expect([
    passes(label, label, 'Fatal: There were 2 errors'),
    passes(label, 'ignoring error for /data/a: no space left on device', 'Fatal: There were 2 errors'),
    passes(label),
  ]).toEqual([true, false, false]);
});

test.skipIf(systemRestic === undefined)(
  'a list may take longer than opening a repository, while restic goes on reading',
  async () => {
    const wrapper = join(temporaryDirectory(), 'restic');
    const reading = 'for _ in $(seq 28); do printf %20000s > /dev/null; sleep 1; done';
    fs.writeFileSync(wrapper, `#!/bin/sh\n${reading}; exec ${systemRestic} "$@"\n`, { mode: 0o755 });
    const bench = new Bench(systemRestic);
    await bench.backUpState(1, 'daily');
    vi.stubEnv('PATH', `${dirname(wrapper)}:${process.env['PATH']}`);
    const listed = await listRepository(bench, { repository: bench.repositoryWith(password) }, work.signal);
    expect([listed.error, listed.snapshots.length]).toEqual([undefined, 1]);
  },
  120_000,
);

test.skipIf(systemRestic === undefined)(
  'at a path, restic runs only for what needs its key, and each use notices another disk',
  async () => {
    const wrapper = join(temporaryDirectory(), 'restic');
    fs.writeFileSync(wrapper, `#!/bin/sh\necho $1 >> "$0.log"; exec ${systemRestic} "$@"\n`, { mode: 0o755 });
    const bench = new Bench(wrapper);
    const commandsOf = async (run: () => Promise<unknown>): Promise<string> => {
      fs.writeFileSync(`${wrapper}.log`, '');
      await run();
      return fs.readFileSync(`${wrapper}.log`, 'utf8').trim().replaceAll('\n', ' ');
    };
    const place = { location: join(bench.directory, '_target') };
    const { id = '' } = await probeTarget(bench.directory, place, { create: true });
    const repository = { ...bench.repositoryWith(password), identity: { ...place, id } };
    const data = bench.data('n1', { rows: 'rows' });
    const { snapshot } = await bench.backUp(data, 1, { repository });
    expect(await commandsOf(() => bench.backUp(data, 2, { repository, keep }))).toBe('snapshots backup');

    const restore = async (wanted: string): Promise<unknown> =>
      restoreSnapshot(
        await bench.open(repository),
        { snapshot: wanted, data: join(bench.directory, 'data') },
        work,
      );
    expect(await commandsOf(() => restore(snapshot))).toBe('stats restore restore');
    await expect(restore('0123abcd')).rejects.toThrow(/not in its repository/);

    const aside = `${place.location}.aside`;
    fs.renameSync(place.location, aside);
    await expect(bench.open(repository)).rejects.toThrow(/is missing/);
    await probeTarget(bench.directory, place, { create: true });
    await expect(bench.open(repository)).rejects.toThrow(/belongs to another one/);
    fs.renameSync(place.location, `${place.location}.other`);
    fs.renameSync(aside, place.location);
    expect(await commandsOf(() => bench.open(repository))).toBe('');
    fs.rmSync(join(place.location, 'keys'), { recursive: true });
    await expect(bench.open(repository)).rejects.toThrow(/cannot be used/);
  },
  120_000,
);

test('only a plain file is taken for the version of a restored snapshot', () => {
  const [plain, linked] = [temporaryDirectory(), temporaryDirectory()];
  fs.writeFileSync(join(plain, 'version.json'), 'record');
  fs.symlinkSync(join(plain, 'version.json'), join(linked, 'version.json'));
  expect([plain, linked, temporaryDirectory()].map(unpackedVersionIn)).toEqual([
    'record',
    undefined,
    undefined,
  ]);
});

test('a missing restic, and a missing directory, are errors', async () => {
  const bench = new Bench();
  vi.stubEnv('PATH', bench.directory);
  await expect(listSnapshots(await bench.open(), work.signal)).rejects.toThrow(
    /restic is not installed: install/,
  );
  const input = { order: {} as BackupOrder, earlier: [], data: join(bench.directory, 'data'), time: '' };
  await expect(writeSnapshot(await bench.open(), input, work)).rejects.toThrow(/data is missing/);
});

test('credentials set only the variables of backends, and errors never quote them', () => {
  const text = '# the NAS\nexport RESTIC_REST_USERNAME="me"\r\nRESTIC_REST_PASSWORD=a@b=c\n';
  expect(withRestCredentials('rest:https://nas.lan/db', parseCredentials('nas', text))).toBe(
    'rest:https://me:a%40b%3Dc@nas.lan/db',
  );
  for (const line of ['RESTIC_PASSWORD_COMMAND=hidden', 'hidden'])
    expect(() => parseCredentials('nas', `\n${line}`)).toThrow(/^line 2 of the secret "nas"(?!.*hidden)/);
});

test('errors are reduced to their distinct messages, without secrets', () => {
  const retry = (seconds: number): string =>
    `Stat(<config/>) returned error, retrying after ${seconds}s: Stat: The specified bucket does not exist`;
  const fatal = JSON.stringify({ message_type: 'exit_error', message: 'Fatal: the key "a<b" is bad\nvery' });
  expect(failureIn([retry(1), retry(2), fatal].join('\n'), ['a<b'])).toEqual({
    cause: 'missing',
    detail: 'Stat: The specified bucket does not exist; the key "***" is bad; very',
  });
});

test('a stack trace is no part of a reason', () => {
  const trace = [
    'github.com/restic/restic/internal/backend/rest.(*Backend).Remove',
    '\t/src/rest.go:339',
    'runtime.goexit',
    '\truntime/asm_amd64.s:1594',
  ];
  expect(failureIn(['blob not removed: 403', ...trace].join('\n'), []).detail).toBe('blob not removed: 403');
});

test.skipIf(systemRestic === undefined)(
  'calls of all kinds run at most four restics at once',
  async () => {
    const wrapper = join(temporaryDirectory(), 'restic');
    const script = `#!/bin/sh\nprintf + >> "$0.log"\ntrap 'printf - >> "$0.log"' EXIT\n${systemRestic} "$@"`;
    fs.writeFileSync(wrapper, script, { mode: 0o755 });
    const bench = new Bench(wrapper);
    const place = { location: bench.location };
    await probeTarget(bench.directory, place, { create: true });
    const body = { repository: bench.repositoryWith('orion') };
    const results = await Promise.all(
      [1, 2, 3].flatMap(() => [
        checkRepository(bench, body, work.signal),
        listRepository(bench, body, work.signal),
        probeTarget(bench.directory, place, { create: false }),
      ]),
    );
    expect(results.flatMap(({ error }) => error ?? [])).toEqual([]);
    let count = 0;
    const counts = Array.from(
      fs.readFileSync(`${wrapper}.log`, 'utf8'),
      (sign) => (count += sign === '+' ? 1 : -1),
    );
    expect(Math.max(...counts)).toBeLessThanOrEqual(4);
  },
  180_000,
);
