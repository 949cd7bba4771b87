// Finds out whether mounted files have changed at their origin on this node, and uploads them (src/features/origins/schema.ts).
//
// An origin that is gone, empty, unreadable or too large counts as unchanged, so the cluster keeps its last good copy.
// So does one that is in a converted path, or contains one, while that path does not show its volume.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { messageOf } from '../../src/lib/errors.ts';
import { hash128 } from '../../src/lib/hash.ts';
import { encryptArchive } from '../../src/platform/pki/file-keys.ts';
import { archiveOf, tarOf } from '../../src/project/mounted-archives.ts';
import { listMounted, type MountedEntry } from '../../src/project/mounted-entries.ts';
import type { BodyOf, ResultOf } from '../../src/protocol/agent/declare.ts';
import type { readOrigin } from '../../src/protocol/agent/origins.ts';
import type { ModuleHost } from '../module.ts';
import { conversionsAt, isInPlace } from '../runtimes/containers/mounted-files.ts';
import { hangs } from '../shares/shares.ts';
import { noteName, noteTitle, type PathRecord } from '../volumes/host-paths/record.ts';

type Question = BodyOf<typeof readOrigin>;

/** Files count as complete after this long without a change. */
const quietMs = 2_000;
const knownMax = 1_000;

export class Origins {
  readonly #host: Pick<ModuleHost, 'directory' | 'archives' | 'log'>;
  /** By path and digest: the state of the files that needs no upload, so that an unchanged origin is not read. */
  readonly #settled = new Map<string, string>();

  constructor(host: Pick<ModuleHost, 'directory' | 'archives' | 'log'>) {
    this.#host = host;
  }

  async read(question: Question): Promise<ResultOf<typeof readOrigin>> {
    const key = `${question.path} ${question.plain}`;
    const settle = (state: string): boolean => {
      const isNew = this.#settled.get(key) !== state;
      if (this.#settled.size >= knownMax) this.#settled.clear();
      this.#settled.set(key, state);
      return isNew;
    };
    try {
      const path = pathOf(question);
      if (!isInPlace(path)) return {};
      const entries = listMounted(path, []);
      const state = stateOf(path, entries);
      const isEmpty = entries.every(({ kind, bytes }) => kind !== 'link' && bytes === 0);
      if (isEmpty || this.#settled.get(key) === state) return {};
      const conversions = conversionsAt(path, this.#host);
      if (!conversions.every(showsVolume)) return {};
      if (entries.some(({ file }) => Math.abs(Date.now() - fs.lstatSync(file).ctimeMs) < quietMs))
        return { isChanging: true };
      const tar = packIfChanged(path, question.plain);
      if (stateOf(path, listMounted(path, [])) !== state) return { isChanging: true };
      if (tar !== undefined) {
        const files = await this.#upload(tar, question.isSecure);
        return { changed: { path, files, ...(conversions.length > 0 && { isInVolume: true }) } };
      }
      settle(state);
    } catch (error) {
      if (settle(messageOf(error)))
        this.#host.log({ path: question.path, error: messageOf(error) }, 'failed to copy mounted files');
    }
    return {};
  }

  async #upload(tar: Buffer, isSecure: boolean): Promise<ReturnType<typeof archiveOf>> {
    const encrypted = isSecure ? encryptArchive(tar) : undefined;
    const content = encrypted?.content ?? tar;
    const { digest, bytes } = archiveOf(content);
    await this.#host.archives.upload({
      digest,
      bytes,
      read: (offset) => Readable.from([content.subarray(offset)]),
    });
    return { digest, bytes, ...(encrypted && { secret: encrypted.secret }) };
  }
}

const stateOf = (path: string, entries: readonly MountedEntry[]): string =>
  hash128(JSON.stringify([path, entries.map((one) => [one.path, one.version, one.mode])]));

const showsVolume = ({ phase, path, file }: PathRecord): boolean =>
  phase === 'covered' &&
  !(file === undefined ? fs.existsSync(join(path, noteName)) : readWithoutLinks(path).includes(noteTitle));

/** Certbot points its links to the file with the next number. A link that leads elsewhere by now could expose any file of the node. */
function pathOf({ path, link }: Question): string {
  const now = link === undefined || hangs(link) || !fs.existsSync(link) ? path : fs.realpathSync(link);
  return dirname(now) === dirname(path) && withoutNumbers(now) === withoutNumbers(path) ? now : path;
}

const withoutNumbers = (path: string): string => path.replaceAll(/\d+/g, '');

/** A user who writes next to an origin can swap in a link after the listing, so this verifies the open file (G1 and G6 of guard.ts). */
export function readWithoutLinks(file: string): Buffer {
  const descriptor = fs.openSync(
    file,
    fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK,
  );
  try {
    const opened =
      process.platform === 'linux' ? fs.readlinkSync(`/proc/self/fd/${descriptor}`) : fs.realpathSync(file);
    if (opened !== file || !fs.fstatSync(descriptor).isFile())
      throw new Error(`${file} changed while it was read`);
    return fs.readFileSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

/** An archive depends on the user who has packed it (E2 of mounted-entries.ts), which was root, the owner of the files, or neither. */
function packIfChanged(path: string, plain: string): Buffer | undefined {
  const { uid } = fs.statSync(path);
  const pack = (owners: readonly number[]): Buffer => tarOf(listMounted(path, [], owners), readWithoutLinks);
  const isStored = (owners: readonly number[]): boolean =>
    createHash('sha256').update(pack(owners)).digest('hex') === plain;
  return [[0, uid], [0], [uid], []].some(isStored) ? undefined : pack([0, uid]);
}
