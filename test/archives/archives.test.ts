// Archives that go from a client to several peers and back, over their real APIs and disks.

import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { archiveLimits } from '../../src/features/archives/limits.ts';
import { ArchiveStore } from '../../src/features/archives/store.ts';
import { type Clock, systemClock } from '../../src/lib/clock.ts';
import { isOrionError, OrionError } from '../../src/lib/errors.ts';
import { type BackupPart, readBackup } from '../../src/protocol/backup.ts';
import { ArchiveCluster, type ArchivePeer, archiveOf, contentOf } from './rig.ts';

let cluster: ArchiveCluster;
let first: ArchivePeer;
let second: ArchivePeer;
let third: ArchivePeer;

beforeEach(async () => {
  cluster = await ArchiveCluster.start(3);
  [first, second, third] = cluster.peers as [ArchivePeer, ArchivePeer, ArchivePeer];
});

afterEach(() => cluster.stop());

const codeOf = async (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'none',
    (error: unknown) => (isOrionError(error) ? error.code : String(error)),
  );

const statesOf = (digest: string): readonly string[] =>
  cluster.peers.map(({ archives }) => archives.status(digest).state);

/** `content` from `offset` on, as one request. */
const put = (peer: ArchivePeer, archive: { digest: string; bytes: number }, offset: number, body: Buffer) =>
  fetch(`${peer.url}/api/archives/${archive.digest}/content?offset=${offset}&bytes=${archive.bytes}`, {
    method: 'PUT',
    headers: { 'content-type': 'application/octet-stream' },
    body: new Uint8Array(body),
  });

test('an upload ends when a majority holds the archive, and every peer gives it', async () => {
  const content = randomBytes(3_000_000);
  const archive = archiveOf(content);
  const client = cluster.client();
  expect(await client.status(archive.digest)).toEqual({
    digest: archive.digest,
    state: 'absent',
    received: 0,
  });
  const seen: number[] = [];
  await client.upload({ ...archive, onProgress: (received) => seen.push(received) });
  expect(seen.at(-1)).toBe(content.length);
  expect(statesOf(archive.digest).filter((state) => state === 'complete').length).toBeGreaterThanOrEqual(2);
  await vi.waitUntil(() => statesOf(archive.digest).every((state) => state === 'complete'));
  for (const peer of cluster.peers) {
    const read = await contentOf(cluster.client([peer]).read({ ...archive, offset: 1_000 }));
    expect(read.equals(content.subarray(1_000))).toBe(true);
  }
  const unread = (): never => {
    throw new Error('it is there already');
  };
  await client.upload({ ...archive, read: unread });
});

test('an upload goes on where one before was killed, also after a restart of the peer', async () => {
  const content = randomBytes(2_000_000);
  const archive = archiveOf(content);
  expect(await (await put(first, archive, 0, content.subarray(0, 700_000))).json()).toMatchObject({
    state: 'partial',
    received: 700_000,
  });
  await first.stop();
  await first.start();
  const offsets: number[] = [];
  const read = (offset: number) => {
    offsets.push(offset);
    return archive.read(offset);
  };
  await cluster.client().upload({ ...archive, read });
  expect(offsets).toEqual([700_000]);
  expect(statesOf(archive.digest)[0]).toBe('complete');
});

test('what an upload before left wrong is dropped, and comes anew', async () => {
  const content = randomBytes(500_000);
  const archive = archiveOf(content);
  await put(first, archive, 0, Buffer.alloc(100_000));
  await cluster.client().upload(archive);
  expect(content.equals(await contentOf(cluster.client([first]).read(archive)))).toBe(true);
});

test('two uploads of one archive at once are one', async () => {
  const content = randomBytes(4_000_000);
  const archive = archiveOf(content);
  await Promise.all([cluster.client([first]).upload(archive), cluster.client([first]).upload(archive)]);
  expect(content.equals(await contentOf(cluster.client([first]).read(archive)))).toBe(true);
});

test('bytes that are not those of the digest are refused, and leave nothing', async () => {
  const archive = { ...archiveOf(randomBytes(1_000)), digest: `sha256:${'0'.repeat(64)}` };
  expect(await codeOf(cluster.client().upload(archive))).toBe('INVALID');
  expect(readdirSync(first.directory)).toEqual([]);
  const answer = await put(first, archive, 0, Buffer.alloc(1_001));
  expect([answer.status, await answer.json()]).toMatchObject([400, { code: 'MALFORMED' }]);
  const gap = await put(first, archive, 7, Buffer.alloc(1));
  expect([gap.status, await gap.json()]).toMatchObject([409, { code: 'CONFLICT' }]);
});

test('a body may be compressed', async () => {
  const content = Buffer.alloc(300_000, 'orion');
  const archive = archiveOf(content);
  const url = `${first.url}/api/archives/${archive.digest}/content?offset=0&bytes=${archive.bytes}`;
  const headers = { 'content-type': 'application/octet-stream', 'content-encoding': 'gzip' };
  const answer = await fetch(url, { method: 'PUT', headers, body: new Uint8Array(gzipSync(content)) });
  expect(await answer.json()).toMatchObject({ state: 'complete' });
  const broken = await fetch(url.replace(/sha256:./, 'sha256:0'), {
    method: 'PUT',
    headers,
    body: 'no gzip',
  });
  expect(await broken.json()).toMatchObject({ code: 'MALFORMED' });
});

test('peers without room refuse uploads, and others take them', async () => {
  const archive = archiveOf(randomBytes(10_000));
  first.freeBytes = archiveLimits.archiveFreeBytesMin;
  await cluster.client().upload(archive);
  expect(statesOf(archive.digest)).toEqual(['absent', 'complete', 'complete']);
  for (const peer of cluster.peers) peer.freeBytes = 0;
  const other = archiveOf(randomBytes(10_000));
  expect(await codeOf(cluster.client().upload(other))).toBe('STORE_FULL');
  expect(cluster.peers.flatMap(({ directory }) => readdirSync(directory))).toHaveLength(2);
});

test('an archive that a manifest names is on a majority before the command is proposed', async () => {
  const archive = archiveOf(randomBytes(100_000));
  const apply = (digest: string) =>
    fetch(`${second.url}/api/apply`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({
        apiVersion: 'orion/v1',
        kind: 'Config',
        metadata: { name: 'web' },
        spec: {
          services: [
            { name: 'web', runtime: 'node', entry: 'app.js', source: { digest, bytes: archive.bytes } },
          ],
        },
      }),
    });
  const missing = await apply(archive.digest);
  expect([missing.status, await missing.json()]).toMatchObject([409, { code: 'MISSING_ARCHIVE' }]);
  expect(second.controlPlane.proposed).toEqual([]);
  await third.stop();
  await put(first, archive, 0, await contentOf(archive.read(0)));
  expect((await apply(archive.digest)).status).not.toBe(409);
  expect(statesOf(archive.digest).slice(0, 2)).toEqual(['complete', 'complete']);
  expect(second.controlPlane.proposed).toHaveLength(1);
});

test('a damaged file is noticed when it is read, and given from another peer', async () => {
  const content = randomBytes(1_000_000);
  const archive = archiveOf(content);
  await cluster.client().upload(archive);
  await vi.waitUntil(() => statesOf(archive.digest).every((state) => state === 'complete'));
  const name = `${archive.digest.slice(7)}.tar`;
  writeFileSync(join(first.directory, name), Buffer.alloc(archive.bytes));
  truncateSync(join(second.directory, name), 5);
  expect(await codeOf(contentOf(await first.archives.read(archive.digest, 0)))).toMatch('damaged');
  expect(await codeOf(second.archives.read(archive.digest, 0))).toBe('NOT_FOUND');
  expect(statesOf(archive.digest)).toEqual(['absent', 'absent', 'complete']);
  expect(content.equals(await contentOf(cluster.client().read(archive)))).toBe(true);
});

/** Without a keeper, and without names. */
const storeAlone = (clock: Clock = systemClock): Promise<ArchiveStore> =>
  ArchiveStore.open({
    directory: join(first.directory, 'alone'),
    clock,
    isNamed: () => false,
    report: () => {},
  });

test('a peer stores 20 GiB, and no more', async () => {
  const [last, excess] = [archiveOf(randomBytes(1_000)), archiveOf(randomBytes(1_000))];
  const sparse = join(first.directory, 'alone', `${'0'.repeat(64)}.tar`);
  mkdirSync(dirname(sparse));
  writeFileSync(sparse, '');
  truncateSync(sparse, 20 * 2 ** 30 - last.bytes);
  const store = await storeAlone();
  await store.append(last, 0, last.read(0));
  await expect(store.append(excess, 0, excess.read(0))).rejects.toMatchObject({
    code: 'STORE_FULL',
    message: expect.stringContaining('stores at most'),
  });
});

test('a slow reader of a damaged file leaves the new copy alone', async () => {
  const store = await storeAlone();
  const archive = archiveOf(randomBytes(1_000_000));
  await store.append(archive, 0, archive.read(0));
  const file = join(first.directory, 'alone', `${archive.digest.slice(7)}.tar`);
  writeFileSync(file, Buffer.alloc(archive.bytes));
  const slow = await store.read(archive.digest, 0);
  await slow[Symbol.asyncIterator]().next();
  expect(await codeOf(contentOf(await store.read(archive.digest, 0)))).toMatch('damaged');
  await store.append(archive, 0, archive.read(0));
  expect(await codeOf(contentOf(slow))).toMatch('damaged');
  expect(store.status(archive.digest).state).toBe('complete');
});

test('an archive that is used again while others are removed stays', async () => {
  let nowMs = 0;
  const store = await storeAlone({ ...systemClock, monotonicMs: () => nowMs });
  const old = archiveOf(randomBytes(10));
  const used = archiveOf(randomBytes(10));
  for (const archive of [old, used]) await store.append(archive, 0, archive.read(0));
  nowMs = archiveLimits.archiveUnusedMs;
  const removing = store.removeUnused();
  store.use(used.digest);
  await removing;
  expect(store.list().map(({ digest }) => digest)).toEqual([used.digest]);
});

test('an apply without time to ask the other peers does not say that they lack the files', async () => {
  const archive = archiveOf(randomBytes(10));
  await put(first, archive, 0, await contentOf(archive.read(0)));
  expect(await codeOf(second.archives.ensure([archive], 0))).toBe('BUSY');
});

test('a peer that copies too many archives goes on with the others later', async () => {
  const archive = archiveOf(randomBytes(10));
  await put(first, archive, 0, await contentOf(archive.read(0)));
  const obtain = vi.spyOn(second.archives.fetcher, 'obtain').mockImplementationOnce(() => {
    throw new OrionError('BUSY', 'too many wait');
  });
  second.use(archive);
  await vi.waitUntil(() => statesOf(archive.digest)[1] === 'complete', { timeout: 20_000 });
  expect(obtain).toHaveBeenCalledTimes(2);
});

test('a peer that was off copies what the state names by now, and a damaged file', async () => {
  const archive = archiveOf(randomBytes(200_000));
  await third.stop();
  await cluster.client().upload(archive);
  await third.start();
  expect(statesOf(archive.digest)[2]).toBe('absent');
  third.use(archive);
  await vi.waitUntil(() => statesOf(archive.digest)[2] === 'complete', { timeout: 20_000 });
  await third.stop();
  writeFileSync(join(third.directory, `${archive.digest.slice(7)}.tar`), Buffer.alloc(archive.bytes));
  await third.start();
  await vi.waitUntil(() => third.logged.some((line) => line.includes('damaged')), { timeout: 20_000 });
  await vi.waitUntil(() => statesOf(archive.digest)[2] === 'complete', { timeout: 20_000 });
});

test('a learner may vote once it holds what the leader holds, with each new archive anew', async () => {
  third.isVoter = false;
  expect(first.promotable).toBeUndefined();
  const archive = archiveOf(randomBytes(200_000));
  await cluster.client([first, second]).upload(archive);
  first.use(archive);
  expect(first.promotable).toEqual([]);
  third.use(archive);
  await vi.waitUntil(() => first.promotable?.length === 1, { timeout: 20_000 });
  expect(first.promotable).toEqual(['disk-pi-3']);
  expect(statesOf(archive.digest)[2]).toBe('complete');
  first.use(archiveOf(randomBytes(10)));
  expect(first.promotable).toEqual([]);
  first.use(undefined);
  expect(first.promotable).toBeUndefined();
});

test('a witness takes no archive, but serves those that both other voters then hold', async () => {
  first.becomeWitness();
  const content = randomBytes(200_000);
  const archive = archiveOf(content);
  expect(await codeOf(cluster.client([first]).upload(archive))).toBe('STORE_FULL');
  await cluster.client().upload(archive);
  expect(statesOf(archive.digest)).toEqual(['absent', 'complete', 'complete']);
  first.use(archive);
  expect((await contentOf(cluster.client([first]).read(archive))).equals(content)).toBe(true);
  expect(await first.archives.sort([archive])).toEqual({ here: [archive], lost: [] });
  await Promise.all([second.stop(), third.stop()]);
  expect(await codeOf(first.archives.sort([archive]))).toBe('BUSY');
});

test('with a witness, an upload waits for both other voters unless one is away', async () => {
  first.becomeWitness();
  await third.stop();
  const archive = archiveOf(randomBytes(10));
  await put(second, archive, 0, await contentOf(archive.read(0)));
  expect(await second.archives.copy(archive, 300)).toMatchObject({ copies: 1, needed: 2 });
  third.isAway = true;
  expect(await first.archives.copy(archive, 20_000)).toMatchObject({ copies: 1, needed: 1 });
});

test('a new witness removes only the archives that two other voters have, and needs none to vote', async () => {
  const [rare, common] = [archiveOf(randomBytes(10)), archiveOf(randomBytes(10))];
  for (const peer of [first, second]) await put(peer, rare, 0, await contentOf(rare.read(0)));
  for (const peer of cluster.peers) await put(peer, common, 0, await contentOf(common.read(0)));
  first.becomeWitness();
  await vi.waitUntil(() => statesOf(common.digest)[0] === 'absent', { timeout: 20_000 });
  expect(statesOf(rare.digest)[0]).toBe('complete');
  first.isVoter = false;
  second.use(common);
  await vi.waitUntil(() => second.promotable?.[0] === 'disk-pi-1', { timeout: 20_000 });
});

test('no backup calls files lost that another peer has', async () => {
  const archive = archiveOf(randomBytes(10));
  expect(await first.archives.sort([archive])).toEqual({ here: [], lost: [archive] });
  await put(second, archive, 0, await contentOf(archive.read(0)));
  expect(await codeOf(first.archives.sort([archive]))).toBe('BUSY');
  expect(await second.archives.sort([archive])).toEqual({ here: [archive], lost: [] });
});

test('a backup holds the files of services, and says which ones no peer has', async () => {
  const content = randomBytes(600_000);
  const archive = archiveOf(content);
  const { digest, bytes } = archive;
  const backup = async (peer: ArchivePeer): Promise<readonly BackupPart[]> => {
    peer.controlPlane.backups.contents = (async function* rows() {
      yield 'rows';
    })();
    const answer = await fetch(`${peer.url}/api/backup`);
    if (answer.status !== 200) throw new Error(`${answer.status}`);
    const parts: BackupPart[] = [];
    for await (const part of readBackup(answer.body!)) parts.push(part);
    return parts;
  };
  first.use(archive);
  expect((await backup(first))[0]).toMatchObject({ header: { lost: [{ digest, bytes }] } });
  await cluster.client([second]).upload(archive);
  await vi.waitUntil(() => statesOf(digest)[0] === 'complete', { timeout: 20_000 });
  const parts = await backup(first);
  expect(parts[0]).toMatchObject({ header: { archives: [{ digest, bytes }] } });
  const pieces = parts.flatMap((part) => (part.kind === 'archive' ? [part.bytes] : []));
  expect(content.equals(Buffer.concat(pieces))).toBe(true);
});
