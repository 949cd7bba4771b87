// A file that arrives in pieces, with interruptions.

import { hash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { PartialFile, skipBytes } from '../../src/platform/fs/partial-file.ts';

let directory: string;
let path: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'orion-partial-'));
  path = join(directory, 'a.part');
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const chunks = (...texts: string[]): Buffer[] => texts.map((one) => Buffer.from(one));

test('the bytes of a source that fails are kept, and the next source continues them', async () => {
  const file = new PartialFile(path, 0);
  function* failing(): Generator<Buffer> {
    yield* chunks('a', 'b');
    throw new Error('lost');
  }
  await expect(file.append(failing())).rejects.toThrow('lost');
  expect([file.bytes, statSync(path).mode & 0o777]).toEqual([2, 0o600]);
  await file.append(chunks('c'), { flush: true });
  expect([readFileSync(path, 'utf8'), await file.digest()]).toEqual(['abc', hash('sha256', 'abc')]);
});

test('a file that an earlier process left is resumed, and kept with its mode', async () => {
  writeFileSync(path, 'ab');
  const file = new PartialFile(path, 2);
  await file.append(chunks('c'));
  expect(await file.digest()).toBe(hash('sha256', 'abc'));
  await file.keepAs(join(directory, 'a'), 0o444);
  expect([readdirSync(directory), statSync(join(directory, 'a')).mode & 0o777]).toEqual([['a'], 0o444]);
});

test('a file that was deleted between two pieces does not get the digest of the pieces', async () => {
  const file = new PartialFile(path, 0);
  await file.append(chunks('ab'));
  rmSync(path);
  await file.append(chunks('c'));
  expect(await file.digest()).not.toBe(hash('sha256', 'abc'));
});

test('reading back finds damage on the disk', async () => {
  const file = new PartialFile(path, 0, { readsBack: true });
  await file.append(chunks('ab'));
  writeFileSync(path, 'xy');
  expect(await file.digest()).toBe(hash('sha256', 'xy'));
});

test('a discarded file starts again', async () => {
  const file = new PartialFile(path, 0);
  await file.append(chunks('wrong'));
  await file.discard();
  expect(readdirSync(directory)).toEqual([]);
  await file.append(chunks('a'));
  expect([file.bytes, await file.digest()]).toEqual([1, hash('sha256', 'a')]);
});

test.each([0, 1, 2, 3, 5])('the first %i bytes of a source are skipped', async (bytes) => {
  expect(await text(skipBytes(chunks('ab', 'cd'), bytes))).toBe('abcd'.slice(bytes));
});
