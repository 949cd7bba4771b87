// The jobs that list, read, write and restore single files, on real directories.

import { execFileSync, spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { separator } from '../../agent/volumes/copier/entry.ts';
import { copyGeneration } from '../../agent/volumes/copier/local-copy.ts';
import { Tree } from '../../agent/volumes/copier/tree.ts';
import { Work } from '../../agent/volumes/copier/work.ts';
import { overwrite, temporaryName } from '../../agent/volumes/files/install.ts';
import { type FileJob, outputOf, type ReadJob } from '../../agent/volumes/files/jobs.ts';
import { parcelEnd } from '../../agent/volumes/files/parcel.ts';
import type { Destination } from '../../agent/volumes/files/restore.ts';
import { expiredEntries } from '../../agent/volumes/history/retention.ts';
import { keptIn, keptRecordOf } from '../../agent/volumes/layout.ts';
import { present } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { MiB } from '../../src/lib/limits.ts';
import { decodeName, encodeName, namesInPath } from '../../src/model/volumes/file-names.ts';
import type { PathRestored, Upload, VolumeFiles } from '../../src/model/volumes/files-schema.ts';
import { temporaryDirectory } from '../agent/rig.ts';
import { canMountTmpfs, mountTmpfs } from '../e2e/mounts.ts';

const { signal } = new AbortController();

async function run(job: FileJob, input: readonly Buffer[] = []): Promise<Buffer> {
  const parts: Buffer[] = [];
  for await (const part of outputOf(job, Readable.from(input), signal)) parts.push(Buffer.from(part));
  return Buffer.concat(parts);
}

/** The earlier data `old`, the volume `live`, and a directory `outside` of both. */
class Bench {
  readonly root = temporaryDirectory();
  from: ReadJob['from'] = { data: join(this.root, 'old') };

  constructor(script: string) {
    this.sh(`mkdir old live outside; echo outside > outside/a; ${script}`);
  }

  sh(script: string): string {
    return execFileSync('sh', ['-ec', script], { cwd: this.root, encoding: 'utf8' });
  }

  /** From now on, it reads a copy of `old` with checksums. */
  async seal(): Promise<void> {
    const [data, to] = [join(this.root, 'old'), join(this.root, 'data')];
    const none = async (): Promise<Set<bigint>> => new Set();
    const pause = async () => ({ resume: async () => ({ isWhole: true, milliseconds: 0 }) });
    const writers = { mappedInodes: none, openInodes: none, pause };
    await copyGeneration([{ data, to, isSealed: true }], { writers, pauseMs: 60_000 });
    this.from = { data: to, seal: this.root };
  }

  read(action: ReadJob['action'], path: string, after?: string): Promise<Buffer> {
    return run({ action, path, after, from: this.from });
  }

  destination(path: string, mounted: readonly string[] = []): Destination {
    const record = {
      ...keptRecordOf({ name: 'v', uid: 'u' }, 'replaced', new Date().toISOString()),
      only: path,
    };
    const scratch = fs.mkdtempSync(join(this.root, 'scratch'));
    return { data: join(this.root, 'live'), scratch, kept: join(this.root, 'kept'), mounted, record };
  }

  upload(
    path: string,
    text: string,
    { mounted, ...file }: Partial<Upload> & { mounted?: string[] } = {},
  ): Promise<Buffer> {
    const to = this.destination(path, mounted);
    return run({ action: 'upload', path, bytes: text.length, ...file, to }, [Buffer.from(text)]);
  }

  async restore(path: string, { end = [parcelEnd], mounted = [] as string[] } = {}): Promise<PathRestored> {
    const to = this.destination(path, mounted);
    const result = await run({ action: 'restore', path, to }, [await this.read('send', path), ...end]);
    return JSON.parse(result.toString()) as PathRestored;
  }
}

test('any name has a text without control characters, and no path leaves the volume', () => {
  const random = Array.from({ length: 5_000 }, () => randomBytes(6).toString('latin1'));
  const isLost = (name: string): boolean =>
    decodeName(encodeName(name)) !== name || /\p{Cc}/u.test(encodeName(name));
  expect(['\\x41', '\\\xff', '\xed\xa0\x80', ...random].filter(isLost)).toEqual([]);
  expect(encodeName(decodeName('Grüße \\ 🐈'))).toBe('Grüße \\ 🐈');
  for (const path of ['..', 'a/../..', '\\x2e\\x2e', 'a\\x2fb', 'a\\x00', 'n'.repeat(256)])
    expect(() => namesInPath(path)).toThrow(/path/);
});

test('a large directory comes in pages, with each name once', async () => {
  const bench = new Bench(`cd old; seq 1000 2000 | xargs touch; mkfifo "$(printf 'z\\n\\377')"`);
  const pages: VolumeFiles[] = [];
  do pages.push(JSON.parse(String(await bench.read('list', '', pages.at(-1)?.next))) as VolumeFiles);
  while (pages.at(-1)?.next !== undefined);
  expect(pages.map(({ files }) => [files[0]?.name, files.length])).toEqual([
    ['1000', 500],
    ['1500', 500],
    ['2000', 2],
  ]);
  expect(pages[2]?.files[1]).toMatchObject({ name: 'z\\x0a\\xff', type: 'other' });
  await expect(bench.read('download', 'z\\x0a\\xff')).rejects.toThrow('not a regular file');
});

test.for([false, true])(
  'a directory gets its files back, and keeps newer ones; checksums: %s',
  async (isSealed) => {
    const bench =
      new Bench(`mkdir -p old/d/sub; cd old; echo first > a; ln a d/second; cd d; echo same > same; echo old > changed
    echo odd > "sub/$(printf 'a\\n\\377')"; ln -s ../../outside/a link; truncate -s 8M sparse; setfattr -n user.tag -v 1 changed
    if [ "$(id -u)" = 0 ]; then chown -hR 999:998 sub link changed; fi; chmod 4750 changed; chmod 710 sub
    cd ../..; mkdir live/d; cp -p old/d/same live/d; echo new | tee live/d/changed live/d/added live/d/${temporaryName}
    ln live/d/changed live/d/second`);
    if (isSealed) await bench.seal();
    const untouched = (): string => bench.sh('stat -c "%i %u %y" live/d/same outside/a');
    const before = untouched();
    const { files, kept } = await bench.restore('d');
    expect([files, untouched()]).toEqual([5, before]);
    expect(bench.sh('rsync -aOXni --checksum --delete old/d/ live/d; ls live')).toMatch(
      /^\*deleting +added\nd\n$/,
    );
    expect(bench.sh('stat -c %b live/d/sparse')).toBe('0\n');
    expect(keptIn(join(bench.root, 'kept'))).toMatchObject([{ id: kept, only: 'd', isReusable: false }]);
    expect(bench.sh('cd kept/*/part; grep -r . | sort')).toBe('d/changed:new\nd/second:new\n');
    expect(await bench.restore('d')).toEqual({ files: 0 });
  },
);

test.runIf(process.getuid?.() === 0)(
  'a file from before its app had a user is restored for that user',
  async () => {
    const bench = new Bench(
      'touch old/own old/other; chown 999 old old/own; chown 70 old/other; chown 2000200002 live',
    );
    for (const path of ['own', 'other']) await bench.restore(path);
    expect(bench.sh('stat -c %u live/own live/other')).toBe('2000200002\n70\n');
  },
);

test('links are neither read nor written through', async () => {
  const bench = new Bench(`mkdir old/d; echo old | tee old/d/a old/a; ln -s ../outside old/out
    ln -s ../outside live/d; ln -s ../outside/a live/a; ln -s ../outside/a live/${temporaryName}`);
  await expect(bench.read('list', 'out')).rejects.toThrow('not a directory');
  await expect(bench.read('download', 'out/a')).rejects.toThrow('has no "out/a"');
  await expect(bench.restore('d/a')).rejects.toThrow('"d" is no longer a directory');
  await bench.restore('a');
  expect(bench.sh('cat live/a outside/*; readlink kept/*/part/a')).toBe('old\noutside\n../outside/a\n');
});

test('a service that keeps swapping a directory for a link gets nothing written outside', async () => {
  const bench = new Bench('mkdir old/d live/d; echo old > old/d/a; ln -s ../outside live/link');
  const swap = 'while :; do mv -T d x; mv -T link d; mv -T d link; mv -T x d; rm -rf x; done';
  const service = spawn('sh', ['-c', swap], { cwd: join(bench.root, 'live'), stdio: 'ignore' });
  try {
    for (let round = 0; round < 20; round++) {
      fs.appendFileSync(join(bench.root, 'old/d/a'), '.');
      await bench.restore('d/a').catch(messageOf);
    }
  } finally {
    service.kill();
    await once(service, 'exit');
  }
  expect(bench.sh('ls -A outside; cat outside/a')).toBe('a\noutside\n');
});

test('nothing changes if a file is in use, the transfer is cut, or the entry is damaged', async () => {
  const bench = new Bench('mkdir old/d live/d; echo old > old/d/a; echo new > live/d/a');
  const log = fs.openSync(join(bench.root, 'live/d/wal'), 'a');
  await expect(bench.restore('d')).rejects.toThrow('"d/wal" open for writing');
  fs.closeSync(log);
  await expect(bench.restore('d', { mounted: ['d', 'd/a'] })).rejects.toThrow('"d/a" is mounted');
  await expect(bench.restore('d', { end: [] })).rejects.toThrow('interrupted');
  await bench.seal();
  bench.sh('echo rot > data/d/a');
  await expect(bench.restore('d')).rejects.toThrow('"d/a" is damaged');
  expect([bench.sh('cat live/d/a'), keptIn(join(bench.root, 'kept'))]).toEqual(['new\n', []]);
});

test('a download fails if the file changes meanwhile', async () => {
  const bench = new Bench('echo old > old/a');
  const parts = outputOf({ action: 'download', path: 'a', from: bench.from }, Readable.from([]), signal);
  await parts.next();
  bench.sh('echo longer > old/a');
  await expect(Readable.from(parts).toArray()).rejects.toThrow('has changed meanwhile');
});

test.skipIf(!canMountTmpfs)('a volume with its own file system gets the files only if all fit', async () => {
  const bench = new Bench('mkdir old/d; for name in a b; do head -c 3M /dev/urandom > old/d/$name; done');
  onTestFinished(mountTmpfs(join(bench.root, 'live'), 4));
  await expect(bench.restore('d')).rejects.toThrow('not enough space');
  expect(bench.sh('ls -A live')).toBe('');
  await bench.restore('d/a');
  expect(bench.sh('cmp old/d/a live/d/a; ls -A live/d')).toBe('a\n');
});

test('replaced files expire after a week, and push out no whole entry', () => {
  const whole = { uid: 'u', reason: 'replaced', hours: 300 } as const;
  const parts = [1, 2, 3, 200].map((hours) => Object.assign({}, whole, { hours, only: 'a' }));
  expect(expiredEntries([...parts, whole])).toEqual([parts[3]]);
});

test.for([
  ['d/app.db', 'd/app.db-wal'],
  ['d/app.db-wal', 'd/app.db'],
  ['d/base/1259', 'PG_VERSION'],
])('%s of a stopped database is not restored next to %s', async ([path, newer]) => {
  const bench = new Bench(
    `mkdir -p old/d/base live/d; echo old | tee old/${path} old/d/server.conf; echo new > live/${newer}`,
  );
  await expect(bench.restore('d')).rejects.toThrow('part of a database');
  expect(bench.sh('find live -type f')).toBe(`live/${newer}\n`);
  expect(await bench.restore('d/server.conf')).toMatchObject({ files: 1 });
});

test('a database is restored only with the journal that it had', async () => {
  const bench = new Bench('mkdir old/d; echo old | tee old/d/app.db old/d/app.db-wal');
  await expect(bench.restore('d/app.db')).rejects.toThrow('without its journal "d/app.db-wal"');
  await bench.seal();
  await expect(bench.restore('d/app.db')).rejects.toThrow('without its journal');
  expect(await bench.restore('d')).toMatchObject({ files: 2 });
});

test('a restored file does not inherit the default ACL of its directory', async () => {
  const bench = new Bench('echo old > old/a; chmod 640 old/a; setfacl -d -m u:1234:r live');
  await bench.restore('a');
  expect(bench.sh('getfacl -cn live/a')).toBe('user::rw-\ngroup::r--\nother::---\n\n');
});

test.skipIf(!canMountTmpfs)(
  'a mapped file is in use, unlike one with its inode number on another file system',
  async () => {
    const [mapped, other] = [new Bench('echo old > old/a'), new Bench('echo old > old/a')];
    for (const { root } of [mapped, other]) onTestFinished(mountTmpfs(join(root, 'live'), 4));
    const create = 'echo new > live/a; stat -c %i live/a';
    expect(other.sh(create)).toBe(mapped.sh(create));
    const script = `import mmap, os; memory = mmap.mmap(os.open('live/a', os.O_RDWR), 0); os.closerange(3, 9); input('mapped')`;
    const program = spawn('python3', ['-uc', script], { cwd: mapped.root });
    onTestFinished(() => void program.kill());
    await once(program.stdout, 'data');
    await expect(mapped.restore('a')).rejects.toThrow('open for writing');
    expect(await other.restore('a')).toMatchObject({ files: 1 });
  },
);

test.for([false, true])(
  'a directory or a volume unpacks from its tar file; checksums: %s',
  async (isSealed) => {
    const long = 'ü'.repeat(90);
    const bench =
      new Bench(`mkdir -p old/a/d/empty; cd old; echo other > other; cd a/d; seq 200000 > ${long}; touch none
    ln ${long} second; ln -s ../../../outside/a link; chmod 640 second; cd ../../..; find old -exec touch -hd 2020-02-02 {} +`);
    if (isSealed) await bench.seal();
    for (const [path, to] of [
      ['a/d', 'live'],
      ['', 'whole'],
    ] as const) {
      fs.writeFileSync(join(bench.root, 'tar'), await bench.read('tar', path));
      bench.sh(`mkdir -p ${to}; tar -xpf tar -C ${to}`);
    }
    expect(bench.sh('rsync -anic --delete old/a/d/ live/d; rsync -anic --delete old/ whole; ls live')).toBe(
      'd\n',
    );
    await expect(bench.read('tar', 'a/d/link')).rejects.toThrow('not a directory');
  },
);

test('a directory with an open file is not packed in place', async () => {
  const bench = new Bench('mkdir old/db old/photos');
  const file = fs.openSync(join(bench.root, 'old/db/wal'), 'a');
  onTestFinished(() => fs.closeSync(file));
  const pack = (path: string): Promise<Buffer> =>
    run({ action: 'tar', path, from: bench.from, onlyIfClosed: true });
  await expect(pack('')).rejects.toMatchObject({ code: 'BUSY' });
  expect(String(await pack('photos'))).toContain('photos/');
});

test.skipIf(process.getuid?.() !== 0)('a copy has the permissions that Samba keeps for Windows', async () => {
  const bench = new Bench('touch old/a; setfattr -n security.NTACL -v private old/a');
  await bench.seal();
  expect(bench.sh('getfattr -n security.NTACL --only-values data/a')).toBe('private');
});

const sha256Of = (text: string): string => createHash('sha256').update(text).digest('hex');

test('an upload keeps the owner, mode and attributes of a file, and its earlier content in the history', async () => {
  const bench = new Bench(`mkdir -m 750 live/d; echo old > live/d/a; setfattr -n user.tag -v 1 live/d/a
    if [ "$(id -u)" = 0 ]; then chown 7:8 live/d; chown 999:998 live/d/a; fi; chmod 4710 live/d/a`);
  const owners = bench.sh('stat -c %u:%g live/d/a live/d');
  const large = randomBytes(300_000).toString('hex');
  await bench.upload('d/a', 'new\r\n', { replaces: sha256Of('old\n') });
  await bench.upload('d/b', large);
  await bench.upload('d/empty', '');
  expect(bench.sh('stat -c %u:%g live/d/a live/d/b')).toBe(owners);
  expect(bench.sh('stat -c %a live/d/*; getfattr -n user.tag --only-values live/d/a')).toBe(
    '710\n640\n640\n1',
  );
  expect(bench.sh('cat kept/*/part/d/a live/d/*') === `old\nnew\r\n${large}`).toBe(true);
});

test('an upload replaces only the file that its sender has seen, even if that changes during the transfer', async () => {
  const bench = new Bench('echo old > live/a; ln -s ../outside/a live/link; ln -s ../outside live/out');
  const replaces = sha256Of('old\n');
  await expect(bench.upload('a', 'mine')).rejects.toThrow('"a" exists already');
  await expect(bench.upload('gone', 'mine', { replaces })).rejects.toThrow('was deleted');
  await expect(bench.upload('link', 'mine', { replaces: 'any' })).rejects.toThrow('not a regular file');
  await expect(bench.upload('out/a', 'mine', { replaces: 'any' })).rejects.toThrow('no directory "out"');
  await expect(bench.upload('a', 'mine', { replaces, bytes: 5 })).rejects.toThrow('not complete');
  async function* input(): AsyncGenerator<Buffer> {
    bench.sh('echo new > live/a');
    yield Buffer.from('mine');
  }
  const job = { action: 'upload', path: 'a', bytes: 4, replaces, to: bench.destination('a') } as const;
  await expect(outputOf(job, input(), signal).next()).rejects.toMatchObject({ code: 'PRECONDITION_FAILED' });
  expect(bench.sh('cat live/a outside/a; ls -A live')).toBe('new\noutside\na\nlink\nout\n');
});

test('an upload reaches a container that has mounted the file by itself', async () => {
  const bench = new Bench('echo a long old text > live/a');
  const mount = fs.openSync(join(bench.root, 'live/a'), 'r');
  onTestFinished(() => fs.closeSync(mount));
  await bench.upload('a', 'new', { replaces: 'any', mounted: ['a'] });
  expect([fs.readFileSync(mount, 'utf8'), bench.sh('cat kept/*/part/a')]).toEqual([
    'new',
    'a long old text\n',
  ]);
});

test('a mounted file that is large, or has further names, is not written in place', async () => {
  const bench = new Bench('echo old > live/a; ln outside/a live/linked');
  const over = (path: string, text: string): Promise<Buffer> =>
    bench.upload(path, text, { replaces: 'any', mounted: [path] });
  await expect(over('a', 'x'.repeat(8 * MiB + 1))).rejects.toThrow('stop its service first');
  await expect(over('linked', 'new')).rejects.toThrow('stop its service first');
  expect(bench.sh('cat live/a outside/a')).toBe('old\noutside\n');
});

/** Writes `new` over `live/a`, and aborts the work right after it has begun. */
async function overwriteAborted({ root }: Bench): Promise<void> {
  const [content, stop] = [join(root, 'new'), new AbortController()];
  await Tree.with(join(root, 'live'), async (tree) => {
    const former = present(tree.entryAt(`${separator}a`), 'the test has made it');
    const entry = { ...former, size: fs.statSync(content).size };
    const written = overwrite(tree, { entry, former, content }, new Work(root, { signal: stop.signal }));
    stop.abort();
    await written;
  });
}

test('a mounted file is whole although its sender leaves while it is written', async () => {
  const bench = new Bench('echo old > live/a; head -c 3M /dev/urandom | tee new > expected');
  await overwriteAborted(bench).catch(messageOf);
  expect(bench.sh('cksum < live/a')).toBe(bench.sh('cksum < expected'));
});

test.skipIf(!canMountTmpfs)('a mounted file keeps its content if the disk is full', async () => {
  const bench = new Bench('head -c 3M /dev/urandom > new');
  onTestFinished(mountTmpfs(join(bench.root, 'live'), 1));
  bench.sh('echo old > live/a');
  await expect(overwriteAborted(bench)).rejects.toThrow('ENOSPC');
  expect(bench.sh('cat live/a')).toBe('old\n');
});
