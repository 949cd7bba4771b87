// The agent's use of restic, against the version of this machine and a current one.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { parseCredentials, withRestCredentials } from '../../agent/volumes/backups/credentials.ts';
import { failureIn } from '../../agent/volumes/backups/failures.ts';
import {
  applyRetention,
  listSnapshots,
  prepareRepository,
  restoreSnapshot,
  writeSnapshot,
} from '../../agent/volumes/backups/repository.ts';
import { type Restic, resticFor } from '../../agent/volumes/backups/restic.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { sealSecretFor } from '../../src/platform/pki/secrets.ts';
import type { BackupOrder, BackupOutcome, Repository } from '../../src/protocol/agent/backup-orders.ts';
import { temporaryDirectory } from '../agent/rig.ts';
import { until } from '../e2e/until.ts';
import { currentRestic, systemRestic } from './backup-tools.ts';

const password = 'the-password-of-restic';
const work = { signal: new AbortController().signal, onProgress: (): void => {} };

afterEach(() => vi.unstubAllEnvs());

/** An agent's directory, with a repository in it. */
class Bench {
  readonly directory = temporaryDirectory();
  readonly location = join(this.directory, 'repository');
  readonly #box = newBoxKeys();
  readonly #program: string;
  readonly restic = this.resticWith(password);

  constructor(program = 'restic') {
    this.#program = program;
    vi.stubEnv('PATH', `${dirname(program)}:${process.env['PATH']}`);
    fs.writeFileSync(join(this.directory, 'credentials.json'), JSON.stringify({ box: this.#box }));
  }

  resticWith(key: string): Restic {
    return resticFor(this.directory, this.#repositoryWith(key));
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
      repository: this.#repositoryWith(password),
      expectedBytes: 0,
      isYoung: true,
      isOnOwner: false,
      ...changes,
    };
    const earlier = await prepareRepository(this.restic, work.signal);
    const time = `2020-01-0${day}T03:00:00.250Z`;
    const outcome = await writeSnapshot(this.restic, { order, earlier, data, time }, work);
    const retentionError = await applyRetention(this.restic, order, { ...outcome, ...work });
    return { ...outcome, ...(retentionError !== undefined && { retentionError }) };
  }

  /** As an operator runs it. */
  byHand(...args: readonly string[]): string {
    return execFileSync(this.#program, args, { env: this.#environment, encoding: 'utf8' });
  }

  /** Resolves, with the function that kills it, when an operator's restic holds a lock. */
  async lock(): Promise<() => Promise<unknown>> {
    const restic = spawn(this.#program, ['backup', '--stdin'], { env: this.#environment });
    onTestFinished(() => void restic.kill('SIGKILL'));
    await until('it holds a lock', () => this.locks().length > 0);
    return () => {
      restic.kill('SIGKILL');
      return once(restic, 'exit');
    };
  }

  locks(): string[] {
    return fs.readdirSync(join(this.location, 'locks')).filter((name) => /^[\da-f]{64}$/.test(name));
  }

  get #environment(): NodeJS.ProcessEnv {
    return { RESTIC_REPOSITORY: this.location, RESTIC_PASSWORD: password, HOME: this.directory };
  }

  #repositoryWith(key: string): Repository {
    const sealed = sealSecretFor({ generation: 1, publicKey: this.#box.publicKey }, 'key', Buffer.from(key));
    return { target: 'nas', location: this.location, password: sealed };
  }
}

describe.for([
  ['the restic of this machine', systemRestic],
  ['a current restic', currentRestic],
] as const)('%s', ([, program]) => {
  test.skipIf(program === undefined)('keeps one series for all nodes, and restores it', async () => {
    const bench = new Bench(program);
    const keep = { daily: 1, weekly: 0, monthly: 0 };
    const first = await bench.backUp(bench.data('n1', { rows: 'old' }), 1);
    expect(first).toMatchObject({ sizeBytes: 3, isNewRepository: true, isSuccessor: false });

    // A lock that is in use blocks retention, but no backup. That of a killed restic blocks nothing.
    const kill = await bench.lock();
    const data = bench.data('n2', { rows: 'new rows' });
    const blocked = await bench.backUp(data, 2, { keep });
    await kill();
    expect(blocked.retentionError).toMatch(/another restic has locked/);
    fs.symlinkSync('/nowhere', join(data, 'link'));
    fs.chmodSync(data, 0o750);
    const last = await bench.backUp(data, 3, { keep, isOnOwner: true });
    expect([last.retentionError, bench.locks()]).toEqual([undefined, []]);

    // The empty successor of a lost volume removes none of its backups. Nor does a collapse.
    const successor = { keep, volume: { name: 'db', uid: 'second' } };
    const empty = bench.data('n3', {});
    expect(await bench.backUp(empty, 4, successor)).toMatchObject({ sizeBytes: 0, isSuccessor: true });
    await bench.backUp(empty, 5, { keep, expectedBytes: last.sizeBytes });
    expect(JSON.parse(bench.byHand('snapshots', '--json'))).toMatchObject(
      [3, 4, 5].map((day) => ({
        time: `2020-01-0${day}T03:00:00.25Z`,
        hostname: 'orion',
        paths: ['/proc/self/cwd/data'],
      })),
    );

    const restored = join(bench.directory, 'data');
    await restoreSnapshot(bench.restic, { snapshot: last.snapshot, data: restored }, work);
    expect(fs.readFileSync(join(restored, 'rows'), 'utf8')).toBe('new rows');
    expect(fs.readlinkSync(join(restored, 'link'))).toBe('/nowhere');
    expect(fs.statSync(restored).mode & 0o777).toBe(0o750);

    await expect(listSnapshots(bench.resticWith('wrong'), work.signal)).rejects.toThrow(
      /the secret "key" is not the password of/,
    );
  });
});

test.skipIf(systemRestic === undefined)('an aborted restic ends, and leaves no lock', async () => {
  const bench = new Bench(systemRestic);
  await prepareRepository(bench.restic, work.signal);
  const data = bench.data('n1', { huge: '' });
  fs.truncateSync(join(data, 'huge'), 2 ** 40);
  const abort = new AbortController();
  const onLine = (): void => abort.abort(new Error('it is not wanted'));
  await expect(bench.restic(['backup', '--json', data], { signal: abort.signal, onLine })).rejects.toThrow(
    /not wanted/,
  );
  expect(bench.locks()).toEqual([]);
});

test('a missing restic, and a missing directory, are errors', async () => {
  const bench = new Bench();
  vi.stubEnv('PATH', bench.directory);
  await expect(listSnapshots(bench.restic, work.signal)).rejects.toThrow(/restic is not installed: install/);
  const input = { order: {} as BackupOrder, earlier: [], data: join(bench.directory, 'data'), time: '' };
  await expect(writeSnapshot(bench.restic, input, work)).rejects.toThrow(/data is missing/);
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
