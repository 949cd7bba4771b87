// Keeps the names of services in a hosts file (hosts(5)): the machine's, or the one that an engine has mounted into a container.
//
// H1. Other lines are never changed.
// H2. The file is edited in place, because it may be a mount point, and keeps its owner and security label. It is valid after each
//     system call.
// H3. A container can write anything into its file, so the time to parse it must be linear in its size.

import * as fs from 'node:fs';
import { isRoutedAddress } from '../../../src/model/network/service-address.ts';
import { quickTool, tryRun } from '../../../src/platform/process/run.ts';

/** Addresses by host name. */
export type Hosts = ReadonlyMap<string, string>;

/** Any user can lock the machine's file, so the agent writes it anyway after this long. */
const lockSeconds = 2;

const noName = (_name: string): boolean => false;

/**
 * `text` with exactly `hosts` as its own lines. These end with the comment `mark`. Without a mark, every name of a service counts:
 * engines copy them without comments. So does a name for which `isShared` holds.
 */
export function withHosts(text: string, hosts: Hosts, mark?: string, isShared = noName): string {
  const missing = new Map(hosts);
  const kept = text.split(/(?<=\n)/).filter((line) => {
    const [, address = '', name = '', comment] = /^(\S+)\s+(\S+)\s*(?:# (\S+)\s*)?$/.exec(line) ?? [];
    const isOwn = isRoutedAddress(address) && (name.endsWith('.orion') || isShared(name));
    if (!isOwn || (mark !== undefined && comment !== mark)) return true;
    const isCurrent = hosts.get(name) === address;
    if (isCurrent) missing.delete(name);
    return isCurrent;
  });
  const added = [...missing].map(([name, address]) => `${address}\t${name}${mark ? ` # ${mark}` : ''}\n`);
  const rest = kept.join('');
  return rest + (added.length > 0 && /[^\n]$/.test(rest) ? '\n' : '') + added.join('');
}

/** Updates a file that was just opened for reading and writing. */
export function writeHosts(file: number, hosts: Hosts, mark?: string, isShared = noName): void {
  const before = fs.readFileSync(file, 'latin1');
  const after = withHosts(before, hosts, mark, isShared);
  if (after === before) return;
  const write = (text: string): boolean =>
    fs.writeSync(file, text.padEnd(before.length, '\n'), 0, 'latin1') >= text.length; // H2
  const isWhole = write(after);
  if (!isWhole) write(before);
  fs.ftruncateSync(file, isWhole ? after.length : before.length);
  if (!isWhole) throw new Error('the disk is full');
}

/** Updates a file that several agents may share. Resolves with whether it had to. */
export async function updateSharedHosts(path: string, hosts: Hosts, mark: string): Promise<boolean> {
  if (hosts.size === 0 && !fs.existsSync(path)) return false;
  const text = fs.readFileSync(path, 'latin1');
  if (withHosts(text, hosts, mark) === text) return false;
  const file = fs.openSync(path, 'r+');
  try {
    // Node has no flock(2). The lock belongs to the open file, so it lasts until that is closed here.
    await tryRun(['flock', '-w', String(lockSeconds), '3'], { ...quickTool, descriptors: [file] });
    writeHosts(file, hosts, mark);
    return true;
  } finally {
    fs.closeSync(file);
  }
}
