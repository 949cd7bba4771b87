// Transpiles a component, or reads the result from the cache, because transpiling takes seconds.
//
// The cache contains code of the host, and any service with a mount of it can write there. So each file is authenticated with a key
// from the agent's memory, and one that fails counts as missing. Why not check the mounts: they may belong to another service, or to
// one that ran earlier. Any file may be removed at any time.

import { createCipheriv, createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { messageOf } from '../../../../src/lib/errors.ts';
import { buildOf } from '../../../../src/platform/build.ts';
import { makeDirectories } from '../../../../src/platform/fs/directories.ts';
import { replaceFile } from '../../../../src/platform/fs/durable-file.ts';
import { helperPath } from '../../../../src/platform/helper-programs.ts';
import { log } from './host.ts';
import type { Transpiled } from './transpiler-main.ts';

const cacheBytesMax = 256 * 2 ** 20;
/** A file consists of a nonce, a tag, and the serialized result. */
const nonceBytes = 12;
const tagBytes = 16;

interface Cache {
  readonly directory: string | undefined;
  readonly key: string | undefined;
}

export async function transpiled(component: Buffer, cache: Cache): Promise<Transpiled> {
  const digest = createHash('sha256').update(buildOf(process.version)).update(component).digest('hex');
  const name = `${digest}.component`;
  try {
    return read(cache, name);
  } catch {
    log('compiling the component');
  }
  const transpiler = new Worker(helperPath('wasmTranspiler'), { workerData: component });
  const [result] = (await once(transpiler, 'message')) as [Transpiled];
  await transpiler.terminate();
  try {
    write(cache, name, result);
  } catch (error) {
    log(`cannot cache the compiled component: ${messageOf(error)}`);
  }
  return result;
}

function privateDirectory({ directory }: Cache): string {
  if (directory === undefined) throw new Error('its user has no home directory');
  makeDirectories(directory, 0o700);
  const { uid, mode } = fs.lstatSync(directory);
  if (uid !== process.getuid?.() || (mode & 0o077) !== 0)
    throw new Error(`${directory} is not a private directory`);
  return directory;
}

/** Covers the name too, so that one component cannot take the place of another. Poly1305 is several times as fast as an HMAC. */
function tagOf({ key }: Cache, name: string, nonce: Buffer, content: Buffer): Buffer {
  if (key === undefined) throw new Error('the agent sent no key');
  const fileKey = createHmac('sha256', key).update(name).digest();
  const cipher = createCipheriv('chacha20-poly1305', fileKey, nonce, { authTagLength: tagBytes });
  cipher.setAAD(content, { plaintextLength: 0 }).final();
  return cipher.getAuthTag();
}

function read(cache: Cache, name: string): Transpiled {
  const { O_NOFOLLOW, O_NONBLOCK } = fs.constants;
  const file = fs.openSync(join(privateDirectory(cache), name), O_NOFOLLOW | O_NONBLOCK);
  try {
    if (fs.fstatSync(file).size > cacheBytesMax) throw new Error('the file is too large');
    const bytes = fs.readFileSync(file);
    const nonce = bytes.subarray(0, nonceBytes);
    const tag = bytes.subarray(nonceBytes, nonceBytes + tagBytes);
    const content = bytes.subarray(nonceBytes + tagBytes);
    if (!timingSafeEqual(tag, tagOf(cache, name, nonce, content))) throw new Error('the tag does not match');
    fs.futimesSync(file, new Date(), new Date());
    return deserialize(content) as Transpiled;
  } finally {
    fs.closeSync(file);
  }
}

function write(cache: Cache, name: string, result: Transpiled): void {
  const directory = privateDirectory(cache);
  const path = join(directory, name);
  const nonce = randomBytes(nonceBytes);
  const content = serialize(result);
  const bytes = Buffer.concat([nonce, tagOf(cache, name, nonce, content), content]);
  replaceFile(path, bytes, { temporary: `${path}.${process.pid}` });
  evict(directory);
}

/** Removes the least recently used files. It skips other names, because a service may just have replaced the directory with a link. */
function evict(directory: string): void {
  const names = fs.readdirSync(directory).filter((name) => /^[\da-f]{64}\.component\b/.test(name));
  const files = names.flatMap((name) => {
    const path = join(directory, name);
    const stats = fs.lstatSync(path, { throwIfNoEntry: false });
    return stats === undefined ? [] : [{ path, stats }];
  });
  let bytes = 0;
  for (const { path, stats } of files.sort((a, b) => b.stats.mtimeMs - a.stats.mtimeMs)) {
    bytes += stats.size;
    if (bytes > cacheBytesMax) fs.rmSync(path, { force: true });
  }
}
