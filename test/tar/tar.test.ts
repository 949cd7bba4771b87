// Folders as tar files and back, beside the `tar` of this machine as the other side.

import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  appendFileSync,
  chmodSync,
  createReadStream,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { afterAll, describe, expect, test } from 'vitest';
import { filteredArchive } from '../../src/platform/tar/entry-filter.ts';
import { decodeBlock, encodeHeader, type TarEntry } from '../../src/platform/tar/tar-header.ts';
import { type PackedDirectory, packDirectory, unpackArchive } from '../../src/platform/tar/tar.ts';
import { like } from '../wording.ts';

const top = mkdtempSync(join(tmpdir(), 'orion-tar-'));
afterAll(() => rmSync(top, { recursive: true, force: true }));

let directories = 0;
const newFolder = () => {
  const directory = join(top, `f${(directories += 1)}`);
  mkdirSync(directory);
  return directory;
};

/** A folder with `files`: a text, or a link where it begins with `->`. */
function folderOf(files: Readonly<Record<string, string>>) {
  const directory = newFolder();
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    if (content.startsWith('->')) symlinkSync(content.slice(2), join(directory, path));
    else writeFileSync(join(directory, path), content);
  }
  return directory;
}

const expectSame = (one: string, other: string) =>
  expect(spawnSync('diff', ['-r', one, other], { encoding: 'utf8' }).stdout).toBe('');

const limits = { bytesMax: 10_000_000, entriesMax: 1_000 };

async function readArchive(packed: PackedDirectory, offset = 0) {
  const parts = [];
  for await (const part of packed.read(offset)) parts.push(part);
  return Buffer.concat(parts);
}

const packed = async (directory: string, options: Partial<Parameters<typeof packDirectory>[1]> = {}) =>
  readArchive(await packDirectory(directory, { entriesMax: 1_000, ...options }));

async function* inParts(bytes: Buffer, length = 700) {
  for (let at = 0; at < bytes.length; at += length) yield bytes.subarray(at, at + length);
}

async function unpacked(bytes: Buffer, options: Partial<Parameters<typeof unpackArchive>[2]> = {}) {
  const directory = newFolder();
  await unpackArchive(inParts(bytes), directory, { ...limits, ...options });
  return directory;
}

/** A tar file of `entries`, whatever they say. */
function archive(
  ...entries: readonly (Partial<TarEntry> & { readonly path: string; readonly content?: string })[]
) {
  const parts = entries.map(({ content = '', ...entry }) => {
    const whole: TarEntry = { kind: 'file', mode: 0o644, bytes: content.length, ...entry };
    return Buffer.concat([
      encodeHeader(whole),
      Buffer.from(content),
      Buffer.alloc((512 - (content.length % 512)) % 512),
    ]);
  });
  return Buffer.concat([...parts, Buffer.alloc(1_024)]);
}

const longPath = `${'folder with a long name/'.repeat(8)}größe – 大.txt`;
const files = {
  'server.js': 'run',
  'bin/tool': '#!/bin/sh\n',
  empty: '',
  large: 'x'.repeat(700_001),
  [longPath]: 'deep',
  'bin/current': '->../server.js',
  z: '->bin',
};

describe('packing', () => {
  test('the same content gives the same archive, whatever its times, its umask and the order in which it was written', async () => {
    const one = folderOf(files);
    const umask = process.umask(0o077);
    const other = folderOf(Object.fromEntries(Object.entries(files).toReversed()));
    process.umask(umask);
    utimesSync(join(other, 'server.js'), 1, 1);
    mkdirSync(join(other, 'nothing in it'));
    const bytes = await packed(one);
    expect((await packed(other)).equals(bytes)).toBe(true);
    chmodSync(join(other, 'bin/tool'), 0o700);
    expect((await packed(other)).equals(bytes)).toBe(false);
  });

  test('the archive of a small folder is the same as with every other version', async () => {
    const bytes = await packed(folderOf({ 'a/b.txt': 'hello', link: '->a/b.txt', ü: '1' }));
    expect(bytes.length).toBe(4_608);
    // Another digest would deploy every service again after an upgrade of the command line.
    expect(createHash('sha256').update(bytes).digest('hex')).toBe(
      'f73964efb60694ee98ceedc7b7341df586bd6d7e492ffd6ed93eb39e87c57617',
    );
  });

  test('tar reads it', async () => {
    const file = join(newFolder(), 'a.tar');
    const directory = folderOf(files);
    writeFileSync(file, await packed(directory));
    const out = newFolder();
    execFileSync('tar', ['-xf', file, '-C', out]);
    expectSame(directory, out);
  });

  test.each([8 * 1024 ** 3 - 1, 8 * 1024 ** 3, 1024 ** 4])('a file can have %i bytes', (bytes) => {
    const header = encodeHeader({ path: 'a', kind: 'file', mode: 0o644, bytes });
    expect(decodeBlock(header)).toMatchObject({ name: 'a', bytes });
  });

  test('it is read from any offset', async () => {
    const directory = await packDirectory(folderOf(files), { entriesMax: 100 });
    const bytes = await readArchive(directory);
    expect(bytes.length).toBe(directory.bytes);
    for (const offset of [1, 512, 5_000, 300_000, 700_000, bytes.length - 1, bytes.length]) {
      expect((await readArchive(directory, offset)).equals(bytes.subarray(offset))).toBe(true);
    }
  });

  test('a file that changes before it is read ends the reading, and is named', async () => {
    for (const path of ['server.js', 'large']) {
      const directory = folderOf(files);
      const listed = await packDirectory(directory, { entriesMax: 100 });
      appendFileSync(join(directory, path), 'y');
      await expect(readArchive(listed)).rejects.toThrow(
        `${join(directory, path)} changed while it was packed`,
      );
      rmSync(join(directory, path));
      await expect(readArchive(listed)).rejects.toThrow('changed');
    }
  });

  test('all that leads out of the folder, or is no file, is refused at once with its path', async () => {
    const directory = folderOf({
      'a/out': '->../../x',
      absolute: '->/etc/passwd',
      'a/round': '->b/../c',
      'a/fine': '->../a',
    });
    execFileSync('mkfifo', [join(directory, 'pipe')]);
    const error = await packed(directory, { remedy: 'Do this.' }).catch((thrown) => thrown);
    expect(
      error.message
        .replace(directory, 'DIR')
        .split(/(?<=packed): |; |(?<=or link)\. /)
        .toSorted(),
    ).toEqual([
      'DIR cannot be packed',
      'Do this.',
      like('a/out: … ../../x is outside … copy the target …'),
      like('a/round: … b/../c has .. … remove it'),
      like('absolute: … /etc/passwd is absolute … relative …'),
      'pipe: it is not a file, directory or link',
    ]);
  });

  test('too many files are refused', async () => {
    await expect(packed(folderOf(files), { entriesMax: 6 })).rejects.toThrow('more than 6 files');
  });
});

describe('unpacking', () => {
  test('what was packed comes back, executable bits and links, too', async () => {
    const directory = folderOf(files);
    chmodSync(join(directory, 'bin/tool'), 0o755);
    const out = await unpacked(await packed(directory));
    expectSame(directory, out);
    expect(lstatSync(join(out, 'bin/tool')).mode & 0o111).toBe(0o111);
    expect(lstatSync(join(out, 'server.js')).mode & 0o111).toBe(0);
    expect(readlinkSync(join(out, 'bin/current'))).toBe('../server.js');
  });

  test('a copy keeps permissions and empty folders, and one of its names can change', async () => {
    const directory = folderOf({ 'app/key': 'secret', other: '1' });
    chmodSync(join(directory, 'app/key'), 0o600);
    mkdirSync(join(directory, 'app/empty'), { mode: 0o700 });
    const sent = await packed(directory, { isCopy: true, only: { name: 'app', as: 'sent' } });
    const out = await unpacked(sent, { as: 'here' });
    expect(lstatSync(join(out, 'here/key')).mode & 0o777).toBe(0o600);
    expect(lstatSync(join(out, 'here/empty')).mode & 0o777).toBe(0o700);
    expect(existsSync(join(out, 'other'))).toBe(false);
  });

  test.each(['gnu', 'pax', 'ustar', 'v7'])('archives of tar in the format %s are read', async (format) => {
    const directory = folderOf(format === 'gnu' || format === 'pax' ? files : { 'a/b': '1', c: '->a/b' });
    execFileSync('ln', [
      join(directory, format === 'gnu' || format === 'pax' ? 'large' : 'a/b'),
      join(directory, 'twin'),
    ]);
    const file = join(newFolder(), 'a.tar');
    execFileSync('tar', [`--format=${format}`, '-cf', file, '-C', directory, '.']);
    const out = newFolder();
    await unpackArchive(createReadStream(file), out, limits);
    expectSame(directory, out);
  });

  test.each<[string, Partial<TarEntry> & { readonly path: string }, string]>([
    ['a path upwards', { path: 'a/../../x' }, 'would land outside'],
    ['an absolute path', { path: '/tmp/x' }, 'would land outside'],
    ['a link outwards', { path: 'a/b', kind: 'link', target: '../../x' }, 'is outside the directory'],
    ['an absolute link', { path: 'a', kind: 'link', target: '/x' }, 'is absolute'],
    ['a hard link outwards', { path: 'a', kind: 'hardLink', target: '../x' }, 'would land outside'],
    [
      'a hard link to a file that was there',
      { path: 'a', kind: 'hardLink', target: 'there' },
      'no file in the archive',
    ],
    ['a file in place of a folder', { path: 'folder' }, 'a directory of that name'],
    ['a file below a file', { path: 'there/x' }, 'is not a directory'],
    ['a file through a link that was there', { path: 'link/x' }, 'is not a directory'],
  ])('%s is refused', async (_, entry, message) => {
    const outside = newFolder();
    const directory = folderOf({ there: '1', 'folder/x': '1', link: `->${outside}` });
    await expect(unpackArchive(inParts(archive(entry)), directory, limits)).rejects.toThrow(message);
    expect(existsSync(join(outside, 'x'))).toBe(false);
  });

  test('no file is written through a link of the same archive, in whatever order they come', async () => {
    const link = { path: 'a', kind: 'link', target: 'b' } as const;
    for (const entries of [
      [link, { path: 'a/x' }],
      [{ path: 'a/x' }, link],
    ]) {
      await expect(unpacked(archive({ path: 'b/y' }, ...entries))).rejects.toThrow(
        'a in this archive is refused',
      );
    }
  });

  test('device files, damaged archives and such that end too soon are refused', async () => {
    const device = archive({ path: 'null' });
    device.write('3', 156);
    const sum = [...device.subarray(0, 512)].reduce(
      (all, byte, at) => all + (at >= 148 && at < 156 ? 32 : byte),
      0,
    );
    device.write(sum.toString(8).padStart(6, '0'), 148);
    await expect(unpacked(device)).rejects.toThrow(/\bnull .*refused.* not a file/);
    const sound = archive({ path: 'a', content: 'text' });
    await expect(unpacked(Buffer.concat([Buffer.from('x'), sound.subarray(1)]))).rejects.toThrow(
      'wrong checksum',
    );
    for (const end of [0, 100, 512, 700, 1_024]) {
      await expect(unpacked(sound.subarray(0, end))).rejects.toThrow('is not complete');
    }
  });

  test('too many and too large files are refused', async () => {
    const two = archive({ path: 'a', content: 'text' }, { path: 'b' });
    await expect(unpacked(two, { entriesMax: 1 })).rejects.toThrow('more than 1 files');
    await expect(unpacked(two, { bytesMax: 1_000 })).rejects.toThrow('more than 1000 bytes');
    await expect(unpacked(archive({ path: 'a', bytes: 8_000_000_000 }))).rejects.toThrow('is not complete');
  });

  test('the last of several files with one name counts', async () => {
    const out = await unpacked(archive({ path: 'a', content: 'first' }, { path: './a', content: 'last' }));
    expect(readFileSync(join(out, 'a'), 'utf8')).toBe('last');
  });
});

describe('forwarding to an engine', () => {
  const forwarded = (bytes: Buffer) => buffer(filteredArchive(inParts(bytes), limits));
  const link = { path: 'a', kind: 'link', target: 'b' } as const;

  test.each<[string, (Partial<TarEntry> & { readonly path: string })[]]>([
    ['a path upwards', [{ path: '../a' }]],
    ['a path that is not UTF-8', [{ path: 'a\uFFFD' }]],
    ['a file below an absolute link', [{ ...link, target: '/etc' }, { path: 'a/x' }]],
    [
      'a hard link through a link',
      [
        { ...link, target: '/etc' },
        { path: 'c', kind: 'hardLink', target: 'a/passwd' },
      ],
    ],
    ['a hard link outwards', [{ path: 'c', kind: 'hardLink', target: '../b' }]],
    ['a link that a NUL would cut short', [{ ...link, target: '..\0b' }]],
    ['a file below a link', [link, { path: 'a/x' }]],
    ['a link in place of a parent', [{ path: 'a/x' }, link]],
    ['a hard link to what was there', [{ path: 'a', kind: 'hardLink', target: 'b' }]],
    ['a hard link to a link', [{ path: 'a' }, link, { path: 'c', kind: 'hardLink', target: 'a' }]],
  ])('%s is refused', async (_, entries) => {
    await expect(forwarded(archive(...entries))).rejects.toMatchObject({ code: 'INVALID' });
  });

  test.each(['/usr/bin/python3', '../../b', 'b/../c'])('a symbolic link may lead to %s', async (target) => {
    const input = await forwarded(archive({ ...link, target }));
    expect(String(execFileSync('tar', ['-tvf', '-'], { input }))).toContain(`a -> ${target}\n`);
  });

  test.each(['-cf', '-czf'])('a device file from tar %s is refused', async (flags) => {
    const device = execFileSync('tar', ['-C', '/dev', flags, '-', 'null']);
    await expect(forwarded(device)).rejects.toMatchObject({ code: 'INVALID' });
  });

  test.each(['gnu', 'pax'])('a pipe and a sparse file of the format %s are refused', async (format) => {
    const directory = folderOf({ sparse: '' });
    truncateSync(join(directory, 'sparse'), 1_000_000);
    execFileSync('mkfifo', [join(directory, 'pipe')]);
    for (const name of ['pipe', 'sparse']) {
      const bytes = execFileSync('tar', ['-C', directory, `--format=${format}`, '-Scf', '-', name]);
      await expect(forwarded(bytes)).rejects.toMatchObject({ code: 'INVALID' });
    }
  });

  test('gzip is unpacked, within the limit on both sides', async () => {
    const plain = archive({ path: 'BZh9' }, link);
    const packed = gzipSync(plain);
    expect(await forwarded(packed)).toEqual(await forwarded(plain));
    await expect(forwarded(packed.subarray(0, -9))).rejects.toMatchObject({ code: 'MALFORMED' });
    const emptyMembers = Array.from({ length: 1_000 }, () => gzipSync(''));
    for (const large of [gzipSync(Buffer.alloc(20_000)), Buffer.concat([...emptyMembers, packed])]) {
      const output = filteredArchive(inParts(large), { ...limits, bytesMax: 10_000 });
      await expect(buffer(output)).rejects.toMatchObject({ code: 'TOO_LARGE' });
    }
  });

  test.each([
    ['bzip2', '425a6839314159265359'],
    ['xz', 'fd377a585a000004e6d6'],
    ['zstd', '28b52ffd0458a5020062'],
  ])('the refusal of %s names it', async (format, start) => {
    const refusal = { code: 'INVALID', message: expect.stringContaining(format) };
    await expect(forwarded(Buffer.from(start, 'hex'))).rejects.toMatchObject(refusal);
  });

  test.each(['gnu', 'pax'])(
    'owners, times and content of the format %s stay, but setuid and attributes go',
    async (format) => {
      const directory = folderOf(files);
      chmodSync(join(directory, 'bin/tool'), 0o6755);
      const options = ['--owner=:3000000', '--group=:7', '--mtime=2020-02-03 04:05Z', `--format=${format}`];
      if (format === 'pax') options.push('--pax-option=SCHILY.xattr.security.capability:=marked');
      const input = await forwarded(execFileSync('tar', ['-C', directory, ...options, '-cf', '-', '.']));
      const listed = execFileSync('tar', ['--utc', '--numeric-owner', '-tvf', '-', 'bin/tool'], { input });
      expect(String(listed)).toMatch(/^-rwxr-xr-x 3000000\/7 +10 2020-02-03 04:05 /);
      expect(input.includes('marked')).toBe(false);
      expectSame(directory, await unpacked(input));
    },
  );
});
