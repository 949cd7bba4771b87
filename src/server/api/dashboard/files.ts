// The built files of the dashboard. Each is read and compressed at its first request, and then kept in memory.

import { hash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { extname, join, relative } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { hash128 } from '../../../lib/hash.ts';

export interface DashboardFile {
  readonly type: string;
  readonly tag: string;
  /** The inline styles of a page, as sources for its Content-Security-Policy. */
  readonly styleHashes: readonly string[];
  readonly plain: Buffer;
  readonly gzipped: Buffer;
}

/** Files with other endings are not served. */
const types: Readonly<Record<string, string>> = {
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.txt': 'text/plain; charset=utf-8',
};

export class DashboardFiles {
  readonly #directory: string;
  /** By URL path. A request only selects from this list, so it cannot name a file outside the directory. */
  #files: Promise<ReadonlyMap<string, () => Promise<DashboardFile>>> | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Undefined for a path that the build does not have. */
  async get(path: string): Promise<DashboardFile | undefined> {
    try {
      this.#files ??= list(this.#directory);
      return await (await this.#files).get(path)?.();
    } catch (error) {
      this.#files = undefined; // An upgrade may have replaced the directory.
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    }
  }
}

async function list(directory: string): Promise<ReadonlyMap<string, () => Promise<DashboardFile>>> {
  const files = new Map<string, () => Promise<DashboardFile>>();
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
    const type = types[extname(entry.name)];
    if (!entry.isFile() || type === undefined) continue;
    const path = join(entry.parentPath, entry.name);
    let file: Promise<DashboardFile> | undefined;
    files.set(`/${relative(directory, path)}`, () => (file ??= load(path, type)));
  }
  return files;
}

async function load(path: string, type: string): Promise<DashboardFile> {
  const plain = await readFile(path);
  const gzipped = await promisify(gzip)(plain, { level: 9 });
  const styles = path.endsWith('.html') ? plain.toString().match(/(?<=<style>).*?(?=<\/style>)/gs) : null;
  const styleHashes = (styles ?? []).map((text) => `'sha256-${hash('sha256', text, 'base64')}'`);
  return { type, styleHashes, tag: `W/"${hash128(plain.toString())}"`, plain, gzipped };
}
