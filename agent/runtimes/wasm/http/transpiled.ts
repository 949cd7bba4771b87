// Transpiles a component, or reads the result from the cache, because transpiling takes seconds.
//
// The cache contains code, so it is in the home of the replica's user, and is used only while no other user can write to it. Any of
// its files may be removed at any time.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { gunzipSync, gzipSync } from 'node:zlib';
import { messageOf } from '../../../../src/lib/errors.ts';
import { buildOf } from '../../../../src/platform/build.ts';
import { makeDirectories } from '../../../../src/platform/fs/directories.ts';
import { replaceFile } from '../../../../src/platform/fs/durable-file.ts';
import { helperPath } from '../../../../src/platform/helper-programs.ts';
import { log } from './host.ts';
import type { Transpiled } from './transpiler-main.ts';

const cacheBytesMax = 256 * 2 ** 20;
/** Without compression, gzip only adds a checksum. A file that a power cut has damaged then counts as missing. */
const framing = { level: 0, chunkSize: 2 ** 22 };

export async function transpiled(component: Buffer, cache: string | undefined): Promise<Transpiled> {
  const name = createHash('sha256').update(buildOf(process.version)).update(component).digest('hex');
  try {
    return read(join(privateDirectory(cache), name));
  } catch {
    log('compiling the component');
  }
  const transpiler = new Worker(helperPath('wasmTranspiler'), { workerData: component });
  const [result] = (await once(transpiler, 'message')) as [Transpiled];
  await transpiler.terminate();
  try {
    const directory = privateDirectory(cache);
    const path = join(directory, name);
    replaceFile(path, gzipSync(serialize(result), framing), { temporary: `${path}.${process.pid}` });
    evict(directory);
  } catch (error) {
    log(`cannot cache the compiled component: ${messageOf(error)}`);
  }
  return result;
}

function privateDirectory(directory: string | undefined): string {
  if (directory === undefined) throw new Error('its user has no home directory');
  makeDirectories(directory, 0o700);
  const { uid, mode } = fs.lstatSync(directory);
  if (uid !== process.getuid?.() || (mode & 0o077) !== 0)
    throw new Error(`${directory} is not a private directory`);
  return directory;
}

function read(path: string): Transpiled {
  fs.utimesSync(path, new Date(), new Date());
  return deserialize(gunzipSync(fs.readFileSync(path), framing)) as Transpiled;
}

/** Removes the least recently used files. */
function evict(directory: string): void {
  const files = fs.readdirSync(directory).flatMap((name) => {
    const path = join(directory, name);
    const stats = fs.statSync(path, { throwIfNoEntry: false });
    return stats === undefined ? [] : [{ path, stats }];
  });
  let bytes = 0;
  for (const { path, stats } of files.sort((a, b) => b.stats.mtimeMs - a.stats.mtimeMs)) {
    bytes += stats.size;
    if (bytes > cacheBytesMax) fs.rmSync(path, { force: true });
  }
}
