// A Unix socket that at most one process serves, such as a machine's proxy (src/protocol/agent/proxy-link.ts).
//
// S1. The file name ends in a number, and the highest is current. A process that finds that socket dead creates the next; only
//     one of several contenders succeeds. The winner removes lower numbers.
// S2. A successor creates the next number while its predecessor still serves, so clients always reach one of them.
// S3. The directory belongs to this user alone.

import * as fs from 'node:fs';
import * as net from 'node:net';
import { basename, dirname } from 'node:path';
import { randomHex } from '../../lib/hash.ts';
import { namesIn } from '../fs/directories.ts';

/** Where to connect for the socket called `path`; undefined if no process ever listened. */
export function soleSocketOf(path: string): string | undefined {
  const newest = numbersOf(path).at(-1);
  return newest === undefined ? undefined : `${path}.${newest}`;
}

/**
 * Returns a function that removes the name; call it before closing `server`. Returns undefined, and closes `server`, if another
 * process serves the socket. `isSuccessor`: take over from that process.
 */
export async function listenAlone(
  server: net.Server,
  path: string,
  { isSuccessor = false }: { readonly isSuccessor?: boolean } = {},
): Promise<(() => void) | undefined> {
  const own = `${path}-${randomHex(4)}`;
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(own, () => {
      server.off('error', reject);
      resolve();
    });
  });
  for (;;) {
    const numbers = numbersOf(path);
    const newest = numbers.at(-1) ?? 0;
    if (newest > 0 && !isSuccessor && (await isAnswering(`${path}.${newest}`))) {
      server.close(); // Its own name goes with it.
      return undefined;
    }
    const mine = `${path}.${newest + 1}`;
    if (!tryLink(own, mine)) continue;
    if (soleSocketOf(path) !== mine) {
      fs.rmSync(mine, { force: true }); // Other processes took over during the wait.
      continue;
    }
    for (const number of numbers) fs.rmSync(`${path}.${number}`, { force: true });
    const { ino } = fs.lstatSync(own);
    fs.unlinkSync(own);
    // If the file was deleted, its name may be that of another socket by now.
    return () => {
      if (fs.lstatSync(mine, { throwIfNoEntry: false })?.ino === ino) fs.rmSync(mine, { force: true });
    };
  }
}

/** In rising order. */
function numbersOf(path: string): readonly number[] {
  const prefix = `${basename(path)}.`;
  return namesIn(dirname(path))
    .filter((name) => name.startsWith(prefix) && /^\d+$/.test(name.slice(prefix.length)))
    .map((name) => Number(name.slice(prefix.length)))
    .toSorted((a, b) => a - b);
}

function tryLink(from: string, to: string): boolean {
  try {
    fs.linkSync(from, to);
    return true;
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'EEXIST') return false;
    throw error;
  }
}

const isAnswering = (path: string): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = net.connect(path);
    const settle = (isThere: boolean): void => {
      socket.destroy();
      resolve(isThere);
    };
    socket.once('connect', () => settle(true));
    // Any other error comes from a process that is busy.
    socket.once('error', (error: NodeJS.ErrnoException) =>
      settle(!['ECONNREFUSED', 'ENOENT'].includes(error.code ?? '')),
    );
  });
