// Extended attributes and ACLs, through getfattr and setfattr. The tools get open handles, never paths (T1 in tree.ts).
//
// The attributes of an entry are sorted lines of NAME=0xVALUE. Security labels are left out, since they belong to their machine.

import * as fs from 'node:fs';
import type { RunOptions } from '../../../src/platform/process/run.ts';
import { type Entry, quotePath } from './entry.ts';
import { copierLimits } from './limits.ts';
import { batchTool, toolHandlePath, tryTool } from './tools.ts';
import type { Tree } from './tree.ts';
import type { Work } from './work.ts';

/** Samba keeps the permissions of Windows in `security.NTACL`. */
const copiedNames = String.raw`^(user\.|trusted\.|system\.posix_acl_|security\.(capability|NTACL)$)`;
/** XFS lists each ACL a second time, in its own format. */
const aclAlias = /^trusted\.SGI_ACL_(FILE|DEFAULT)=/;

interface Opened {
  readonly entry: Entry;
  readonly handle: number;
  /** The attributes that it has on the disk. */
  readonly lines: string[];
}

/** Sets `attributes` in each of `entries`. */
export function readAttributes(tree: Tree, entries: readonly Entry[], work: Work): Promise<void> {
  const open = (entry: Entry): number | undefined => tree.handleOfEntry(entry);
  return inspect(entries, open, work, (files, isKnown) => {
    if (!isKnown) work.warn('extended attributes and ACLs are not copied: install getfattr (package attr)');
    for (const { entry, lines } of files) entry.attributes = lines.join('\n');
  });
}

/** Also removes those that a file had before, or has inherited from a default ACL. */
export function writeAttributes(
  tree: Pick<Tree, 'handleOf'>,
  entries: readonly Entry[],
  work: Work,
): Promise<void> {
  const open = ({ path }: Entry): number | undefined => tree.handleOf(path);
  return inspect(entries, open, work, async (files) => {
    const wrong = files.filter(({ entry, lines }) => entry.attributes !== lines.join('\n'));
    const surplus = new Map<string, Opened[]>();
    for (const file of wrong) {
      const wanted = new Set(file.entry.attributes.split('\n').map(nameIn));
      for (const name of file.lines.map(nameIn))
        if (!wanted.has(name)) surplus.set(name, [...(surplus.get(name) ?? []), file]);
    }
    for (const [name, owners] of surplus)
      await set(owners, ['-x', escaped(name), ...owners.map((_, at) => toolHandlePath(at))], '', work);
    const lacking = wrong.filter(({ entry }) => entry.attributes !== '');
    const dump = lacking.map(({ entry }, at) => `# file: ${toolHandlePath(at)}\n${entry.attributes}\n\n`);
    await set(lacking, ['--restore=-'], dump.join(''), work);
  });
}

const nameIn = (line: string): string => line.replace(/=.*/s, '');

/** Arguments are UTF-8, but setfattr accepts octal escapes. */
const escaped = (name: string): string =>
  name.replaceAll(/[\x80-\xff]/g, (byte) => `\\${byte.charCodeAt(0).toString(8)}`);

const toolOptions = (files: readonly Opened[], { signal }: Work): RunOptions => ({
  ...batchTool,
  signal,
  descriptors: files.map(({ handle }) => handle),
});

async function set(files: readonly Opened[], args: string[], input: string, work: Work): Promise<void> {
  if (files.length === 0) return;
  const { error } = await tryTool(['setfattr', ...args], {
    ...toolOptions(files, work),
    input: Buffer.from(input, 'latin1'),
  });
  if (error === undefined) return;
  const problem = error.kind === 'missing' ? 'install setfattr (package attr)' : error.reason;
  if (problem.includes('No space left')) throw Object.assign(new Error(problem), { code: 'ENOSPC' });
  const [, handle = '3', reason = problem] = /\/fd\/(\d+): (.*)/.exec(problem) ?? [];
  const path = files[Number(handle) - 3]?.entry.path ?? '';
  work.warn(`cannot copy the extended attributes or ACL of ${quotePath(path)}: ${reason}`);
}

async function inspect(
  entries: readonly Entry[],
  open: (entry: Entry) => number | undefined,
  work: Work,
  use: (files: readonly Opened[], isKnown: boolean) => Promise<void> | void,
): Promise<void> {
  const waiting = entries.filter(({ kind }) => kind !== 'symlink' && kind !== 'link');
  while (waiting.length > 0) {
    const files: Opened[] = [];
    try {
      for (const entry of waiting.splice(0, copierLimits.attributeFilesMax)) {
        const handle = open(entry);
        if (handle !== undefined) files.push({ entry, handle, lines: [] });
      }
      if (files.length > 0) await use(files, await query(files, work));
    } finally {
      for (const { handle } of files) fs.closeSync(handle);
    }
    await work.yield();
  }
}

/** Fills `lines`. False without getfattr. */
async function query(files: readonly Opened[], work: Work): Promise<boolean> {
  const options = ['--absolute-names', '--dump', '--encoding=hex', `--match=${copiedNames}`];
  const paths = files.map((_, at) => toolHandlePath(at));
  const { stdout, error } = await tryTool(['getfattr', ...options, ...paths], toolOptions(files, work));
  if (error?.kind === 'missing') return false;
  // Errors mean that an attribute has vanished meanwhile, or that the file system has none.
  for (const section of stdout.split('\n\n')) {
    const [title = '', ...lines] = section.split('\n');
    files[Number(/\d+$/.exec(title)?.[0]) - 3]?.lines.push(
      ...lines.filter((line) => !aclAlias.test(line)).sort(),
    );
  }
  return true;
}
