// Random edits of a directory tree. They share a few names, so that they replace, link and nest each other's results.

import fc from 'fast-check';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { unreachable } from '../../src/lib/assert.ts';
import { isErrno } from '../../src/lib/errors.ts';
import { bytes, entriesBelow, isRoot, overwrite } from './rig.ts';

/** One character for each byte. `a.b` and `a b` sort between `a` and `a/b`. */
export const names = ['a', 'a.b', 'a b', '-x\n\\*', '\xff\xfe', '\xc3\xa9'];

const path = fc.array(fc.constantFrom(...names, 'a', 'a'), { minLength: 1, maxLength: 3 });
const position = fc.constantFrom(0, 1, 65_535, 65_536, 65_537, 131_072, 200_000, 1_000_000);
/** Picks one of the existing entries. */
const pick = fc.nat(100);

const edit = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('create'), path, size: position, byte: fc.nat(2) }) },
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant('write'), pick, position, size: position, byte: fc.nat(2) }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('truncate'), pick, size: position }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom('link', 'rename'), pick, path }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom('copy', 'rename'), pick, path }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constantFrom('mkdir', 'symlink', 'fifo'), path }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('remove'), pick }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('swap'), pick, isForLink: fc.boolean() }) },
  fc.record({ kind: fc.constant('chmod'), pick, mode: fc.nat(0o7777) }),
  fc.record({ kind: fc.constant('chown'), pick, id: fc.constantFrom(0, 999, 4_000_000_000) }),
  fc.record({ kind: fc.constant('touch'), pick, seconds: fc.constantFrom(-86_400, 0, 1e9 + 0.999_999, 4e9) }),
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('run'),
      pick,
      command: fc.constantFrom(
        ['setfattr', '-n', 'user.one', '-v', '0x00ff0a'],
        ['setfattr', '-n', 'user.one', '-v', 'other'],
        ['setfattr', '-n', String.raw`user.odd\075\012\377`],
        ['setfattr', '-x', String.raw`user.odd\075\012\377`],
        ['setfattr', '-x', 'user.one'],
        ['setfacl', '-m', 'u:1234:rw'],
        ['setfacl', '-d', '-m', 'g:77:rx'],
        ['setfacl', '-b'],
        ['setfattr', '-n', 'security.NTACL', '-v', '0x04000400'],
        ['setfattr', '-n', 'security.capability', '-v', '0x0100000200200000000000000000000000000000'],
      ),
    }),
  },
);

export type Edit = typeof edit extends fc.Arbitrary<infer Value> ? Value : never;

export const edits = (maxLength: number): fc.Arbitrary<Edit[]> => fc.array(edit, { maxLength, size: 'max' });

function remove(entry: string): void {
  const stats = fs.lstatSync(bytes(entry), { throwIfNoEntry: false });
  if (stats?.isDirectory() === true) {
    for (const name of fs.readdirSync(bytes(entry), 'latin1')) remove(`${entry}/${name}`);
    fs.rmdirSync(bytes(entry));
  } else if (stats !== undefined) fs.unlinkSync(bytes(entry));
}

/** Removes whatever is in the way of `parts`. */
function clear(root: string, parts: readonly string[]): Buffer {
  let current = root;
  for (const part of parts) {
    if (fs.lstatSync(bytes(current), { throwIfNoEntry: false })?.isDirectory() !== true) {
      remove(current);
      fs.mkdirSync(bytes(current));
    }
    current += `/${part}`;
  }
  remove(current);
  return bytes(current);
}

export interface Places {
  readonly root: string;
  /** A directory that links point to. */
  readonly outside: string;
  /** A free path, where a swap hides an entry. */
  readonly hidden: string;
}

/** A swap returns the function that puts the entry back. */
export function applyEdit(places: Places, change: Edit): (() => void) | undefined {
  const candidates = entriesBelow(places.root).filter((entry) => {
    const stats = fs.lstatSync(bytes(entry));
    if (['write', 'truncate', 'link', 'copy'].includes(change.kind)) return stats.isFile();
    return ['chmod', 'run', 'swap'].includes(change.kind) ? stats.isFile() || stats.isDirectory() : true;
  });
  const picked = 'pick' in change ? candidates[change.pick % candidates.length] : places.root;
  if (picked === undefined) return undefined;
  if (change.kind === 'swap') return swap(places, bytes(picked), change.isForLink);
  try {
    perform(places, bytes(picked), change);
  } catch (error) {
    // It was in its own way.
    if (!isErrno(error, 'ENOENT', 'ENOTDIR', 'EINVAL', 'EPERM')) throw error;
  }
  return undefined;
}

function swap({ outside, hidden }: Places, picked: Buffer, isForLink: boolean): () => void {
  const target = fs.lstatSync(picked).isDirectory() ? outside : `${outside}/a b`;
  fs.renameSync(picked, hidden);
  if (isForLink) fs.symlinkSync(target, picked);
  return () => {
    if (isForLink) fs.unlinkSync(picked);
    fs.renameSync(hidden, picked);
  };
}

function perform(
  { root, outside }: Places,
  picked: Buffer,
  change: Exclude<Edit, { kind: 'swap' }>,
): unknown {
  switch (change.kind) {
    case 'create':
      return fs.writeFileSync(clear(root, change.path), Buffer.alloc(change.size, change.byte));
    case 'write':
      return overwrite(picked, change.position, Buffer.alloc(change.size, change.byte));
    case 'truncate':
      return fs.truncateSync(picked, change.size);
    case 'link':
      return fs.linkSync(picked, clear(root, change.path));
    case 'rename':
      return fs.renameSync(picked, clear(root, change.path));
    case 'copy': {
      const content = fs.readFileSync(picked);
      return fs.writeFileSync(clear(root, change.path), content);
    }
    case 'mkdir':
      return fs.mkdirSync(clear(root, change.path));
    case 'symlink':
      return fs.symlinkSync(bytes([outside, ...change.path.slice(1)].join('/')), clear(root, change.path));
    case 'fifo':
      spawnSync('mkfifo', [`${root}/fifo`]);
      return fs.renameSync(`${root}/fifo`, clear(root, change.path));
    case 'remove':
      return remove(picked.toString('latin1'));
    case 'chmod':
      return fs.chmodSync(picked, isRoot ? change.mode : change.mode | 0o700);
    case 'chown':
      return fs.lchownSync(picked, change.id, change.id);
    case 'touch':
      return fs.lutimesSync(picked, String(change.seconds), String(change.seconds));
    case 'run': {
      const [program, ...args] = change.command;
      const file = fs.openSync(picked, 'r');
      spawnSync(program, [...args, '/proc/self/fd/3'], { stdio: ['ignore', 'ignore', 'ignore', file] });
      return fs.closeSync(file);
    }
    default:
      return unreachable(change);
  }
}
