// Content-based entity tags, so all replicas of a site agree on a file's tag, and it changes with the file. Size and time are not
// enough: after a deployment, a different file may have the same ones.

import { createHash } from 'node:crypto';
import type { SiteFile } from './site-files.ts';

/** A larger file is not read for its tag. Settings and secrets, which change within a version, are smaller. */
const readBytesMax = 1024 * 1024;
/** Tags that are remembered; beyond it the oldest are forgotten. */
const knownMax = 10_000;

export class EntityTags {
  /** Identifies the version of the site's files, if there is one. */
  readonly #version: string | undefined;
  readonly #known = new Map<string, { readonly state: string; readonly tag: string }>();

  constructor(version: string | undefined) {
    this.#version = version;
  }

  /** Without its quotes. */
  async tagOf({ path, handle, stats }: SiteFile): Promise<string> {
    const { size, mtimeMs, ctimeMs, ino } = stats;
    const inNumbers = size.toString(36);
    if (size > readBytesMax) return `${inNumbers}-${this.#version ?? Math.round(mtimeMs).toString(36)}`;
    const state = `${size} ${mtimeMs} ${ctimeMs} ${ino}`;
    const known = this.#known.get(path);
    if (known?.state === state) return known.tag;
    const content = Buffer.allocUnsafe(size);
    const { bytesRead } = await handle.read(content, 0, size, 0);
    const hash = createHash('sha256').update(content.subarray(0, bytesRead)).digest('base64url');
    const tag = `${inNumbers}-${hash.slice(0, 16)}`;
    const [oldest] = this.#known.size < knownMax ? [] : this.#known.keys();
    if (oldest !== undefined) this.#known.delete(oldest);
    this.#known.set(path, { state, tag });
    return tag;
  }
}
