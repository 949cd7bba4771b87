// Service files on disk. Each version has a directory under `sources/` in the agent's directory:
//
//   KEY/          the files, as `build` left them
//   KEY.json      its record, which marks the directory as complete
//   KEY.listing   its files before a process ran in it
//   KEY.users     the services whose written files are in it
//   KEY.tar       its archive, being downloaded or kept for a retry
//   gone-…        files that are being removed
//
// D1. A directory without a record is ignored, and recreated from scratch.
// D2. After a power loss, a record is valid only if the files were synced. They are synced in the background, so no start waits for it.
// D3. A replica's path is fixed when it is assigned, whether or not the directory exists yet. An agent with another Node may
//     choose another path, which applies from the replica's next start.
// D4. A directory with data of a service is never removed. If it must be recreated, it gets another key, from which the data moves.

import * as fs from 'node:fs';
import { join, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../src/lib/errors.ts';
import { hash128, randomHex } from '../../src/lib/hash.ts';
import type { Log } from '../../src/lib/log.ts';
import { releaseInfoFile } from '../../src/model/release.ts';
import { normalPath } from '../../src/model/services/binding.ts';
import type { Source } from '../../src/model/services/source-schema.ts';
import { removeTree } from '../../src/platform/fs/remove-tree.ts';
import { builtPath } from '../../src/platform/helper-programs.ts';
import { bulkTool, run } from '../../src/platform/process/run.ts';
import {
  sourceListingSchema,
  sourceRecordSchema,
  type SourceRecord,
  type SourceUsers,
  sourceUsersSchema,
} from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { syncFileSystem } from '../file-systems/operations.ts';
import { makeDirectory, readWhole, writeWhole } from '../files.ts';
import { bootId } from '../runtimes/process/process-table.ts';
import { buildVariablesOf } from './build-variables.ts';
import { type Entries, entriesIn, type Listing, stampOf } from './listing.ts';

/** The inputs of a version's directory. */
export interface Version {
  readonly key: string;
  readonly source: Source;
  readonly build: string | undefined;
}

/** Native modules work with one major version of Node. */
const nodeMajor = Number.parseInt(process.versions.node, 10);
const isNodeBundled = fs.existsSync(builtPath(`../${releaseInfoFile}`));

/** Revisions from before level 3 keep their key, so that an upgrade rebuilds their files only if it brings its own Node. */
function keyOf(assigned: Assigned, source: Source): string {
  const { build, runtimeVersion, level, files = [], usedSecrets } = assigned.workload;
  // Without a build, the files do not depend on the runtime's version.
  const inputs: unknown[] = build === undefined ? [] : [build, runtimeVersion ?? null];
  if (level !== undefined && build !== undefined) {
    inputs.push(assigned.workload.runtime === 'node', buildVariablesOf(assigned));
  } else if (level !== undefined && files.length + (usedSecrets?.files.length ?? 0) > 0) {
    inputs.push(assigned.service); // Its files would overwrite those of another service.
  }
  // Only the members of an app share the files that they write.
  if ((level ?? 0) >= 6) inputs.push(assigned.workload.app ?? assigned.service);
  // A preview must not write into the working directory of production.
  if (assigned.workload.renamed !== undefined) inputs.push(assigned.service);
  const usesOwnNode = assigned.workload.runtime === 'node' && runtimeVersion === undefined;
  if (build !== undefined && usesOwnNode && (level !== undefined || isNodeBundled)) inputs.push(nodeMajor);
  return hash128(JSON.stringify([source.digest, ...inputs]));
}

const directoryOf = (agentDirectory: string): string => join(agentDirectory, 'sources');

/** D3. `assigned` with the path that its files have on this node. */
export function placed(agentDirectory: string, assigned: Assigned): Assigned {
  const { workload } = assigned;
  if (workload.source === undefined || workload.dockerfile !== undefined) return assigned;
  const path = join(directoryOf(agentDirectory), keyOf(assigned, workload.source), normalPath(workload.path));
  return { ...assigned, workload: { ...workload, path } };
}

const recordSuffix = '.json';
const archiveSuffix = '.tar';
const listingSuffix = '.listing';
const usersSuffix = '.users';

const noUsers: SourceUsers = { format: 1, services: [], given: [], hasData: false, isPreview: false };

/** A complete version. */
interface Kept {
  readonly key: string;
  readonly bytes: number;
  readonly usedMs: number;
}

export class Versions {
  /** Contains all versions. */
  readonly directory: string;
  readonly #log: Log;

  constructor(agentDirectory: string, log: Log) {
    this.directory = directoryOf(agentDirectory);
    this.#log = log;
    makeDirectory(this.directory);
  }

  /** The version in the path of a `placed` replica (D3). Undefined for a workload whose files the cluster does not distribute. */
  of(assigned: Assigned): Version | undefined {
    const { source, build, path, dockerfile } = assigned.workload;
    if (source === undefined || dockerfile !== undefined) return undefined;
    const key = /^[0-9a-f]{32}(?=\/|$)/.exec(relative(this.directory, path))?.[0];
    return { key: key ?? keyOf(assigned, source), source, build };
  }

  directoryOf({ key }: Pick<Version, 'key'>): string {
    return join(this.directory, key);
  }

  archiveOf({ key }: Version): string {
    return join(this.directory, `${key}${archiveSuffix}`);
  }

  isComplete({ key }: Pick<Version, 'key'>): boolean {
    const record = this.#read(key);
    return record !== undefined && isValid(record) && fs.existsSync(this.directoryOf({ key }));
  }

  /** Marks the directory of `version` as complete. Throws on I/O errors. */
  complete(version: Version): void {
    const { key, source, build } = version;
    const made = { digest: source.digest, ...(build !== undefined && { build }) };
    writeWhole(this.#recordOf(key), {
      format: 1,
      ...made,
      bytes: source.bytes,
      boot: bootId,
      isSynced: false,
    } satisfies SourceRecord);
    fs.rmSync(this.archiveOf(version), { force: true });
    void this.#settle(key);
  }

  /** Marks the version as just used, for the order of eviction. */
  use({ key }: Pick<Version, 'key'>): void {
    const now = new Date();
    try {
      fs.utimesSync(this.#recordOf(key), now, now);
    } catch {
      // It is not complete.
    }
  }

  /** The complete versions. */
  get kept(): readonly Kept[] {
    return fs.readdirSync(this.directory).flatMap((name) => {
      const key = name.endsWith(recordSuffix) ? name.slice(0, -recordSuffix.length) : '';
      const record = key === '' || !this.isComplete({ key }) ? undefined : this.#read(key);
      const stats = fs.statSync(join(this.directory, name), { throwIfNoEntry: false });
      return record === undefined || stats === undefined
        ? []
        : [{ key, bytes: record.bytes, usedMs: stats.mtimeMs }];
    });
  }

  /** Removes the directory, complete or not. Its path is free when this returns, and its disk space when the promise resolves. */
  async remove({ key }: Pick<Version, 'key'>): Promise<void> {
    await this.#discard(namesOf(key));
  }

  /** Like `remove`, for a directory that is not complete. It keeps one in which a process has run (D4). */
  async reset({ key }: Pick<Version, 'key'>): Promise<void> {
    if (this.usersOf(key).services.length > 0 && fs.existsSync(this.directoryOf({ key }))) {
      const aside = randomHex(16);
      writeWhole(this.#pathOf(aside, usersSuffix), { ...this.usersOf(key), hasData: true });
      if (this.hasListing(key))
        fs.linkSync(this.#pathOf(key, listingSuffix), this.#pathOf(aside, listingSuffix));
      fs.renameSync(this.directoryOf({ key }), this.directoryOf({ key: aside }));
    }
    await this.remove({ key });
  }

  hasListing(key: string): boolean {
    return fs.existsSync(this.#pathOf(key, listingSuffix));
  }

  /** `unpacked`: those of the source. */
  writeListing(key: string, entries: Entries, unpacked: Entries = entries): void {
    writeWhole(this.#pathOf(key, listingSuffix), {
      format: 1,
      stamps: [...entries].map(([path, stats]) => [path, stampOf(stats)]),
      built: [...entries.keys()].filter((path) => !unpacked.has(path)),
    });
  }

  /** The previous release made none. Its files are those that are older than their record, and than a process that `startedAt`. */
  async listingOf(key: string, startedAt?: string): Promise<Listing> {
    if (!this.hasListing(key)) {
      const recordMs = fs.statSync(this.#recordOf(key), { throwIfNoEntry: false })?.birthtimeMs;
      const readyMs = Math.min(recordMs || Infinity, Date.parse(startedAt ?? '') || Infinity);
      const entries = [...(await entriesIn(this.directoryOf({ key })))];
      this.writeListing(key, new Map(entries.filter(([, { mtimeMs }]) => mtimeMs <= readyMs)));
    }
    const { stamps, built } = readWhole(this.#pathOf(key, listingSuffix), sourceListingSchema) ?? {};
    return { stamps: new Map(stamps), built: new Set(built) };
  }

  usersOf(key: string): SourceUsers {
    try {
      return readWhole(this.#pathOf(key, usersSuffix), sourceUsersSchema) ?? noUsers;
    } catch {
      return { ...noUsers, hasData: true }; // Damaged, or of a later version: D4
    }
  }

  /** Writes only if something changes. */
  changeUsers(key: string, change: (users: SourceUsers) => Partial<SourceUsers>): void {
    const before = this.usersOf(key);
    const after = { ...before, ...change(before) };
    if (!isDeepStrictEqual(before, after)) writeWhole(this.#pathOf(key, usersSuffix), after);
  }

  keysUsedBy(service: string): readonly string[] {
    return this.#usedKeys.filter((key) => this.usersOf(key).services.includes(service));
  }

  /** D4. The data of a preview ends with it. */
  get keysWithData(): readonly string[] {
    return this.#usedKeys.filter((key) => {
      const { hasData, isPreview } = this.usersOf(key);
      return hasData && !isPreview;
    });
  }

  get #usedKeys(): readonly string[] {
    const names = fs.readdirSync(this.directory).filter((name) => name.endsWith(usersSuffix));
    return names.map((name) => name.slice(0, -usersSuffix.length));
  }

  /** Removes leftovers of earlier agents, and archives that no replica waits for. `needed` are the versions of assignments. */
  async clear(needed: readonly Version[]): Promise<void> {
    const keys = [...[...needed, ...this.kept].map(({ key }) => key), ...this.keysWithData];
    const wanted = new Set([...keys.flatMap(namesOf), ...needed.map(({ key }) => `${key}${archiveSuffix}`)]);
    await this.#discard(fs.readdirSync(this.directory).filter((name) => !wanted.has(name)));
  }

  async #discard(names: readonly string[]): Promise<void> {
    const gone = names.flatMap((name) => {
      const path = join(this.directory, name);
      if (!fs.existsSync(path)) return [];
      const aside = join(this.directory, `gone-${randomHex(8)}`);
      fs.renameSync(path, aside);
      return [aside];
    });
    for (const path of gone) await removeTree(path);
  }

  /** D2: syncs the versions that the previous agent had not synced. */
  settleAll(): void {
    for (const { key } of this.kept) if (this.#read(key)?.isSynced === false) void this.#settle(key);
  }

  /** Syncs the files of a version (D2), and measures their size. */
  async #settle(key: string): Promise<void> {
    const directory = this.directoryOf({ key });
    try {
      const usage = await run(['du', '-sk', directory], bulkTool);
      await syncFileSystem(directory);
      const record = this.#read(key);
      if (record === undefined || !isValid(record)) return;
      const bytes = (Number.parseInt(usage, 10) || 0) * 1024;
      writeWhole(this.#recordOf(key), { ...record, bytes, isSynced: true });
    } catch (error) {
      if (!this.isComplete({ key })) return; // It was removed meanwhile.
      this.#log({ key, error: messageOf(error) }, 'cannot sync service files; a power cut may lose them');
    }
  }

  #read(key: string): SourceRecord | undefined {
    try {
      return readWhole(this.#recordOf(key), sourceRecordSchema);
    } catch {
      return undefined; // Damaged, or of a later version: D1
    }
  }

  #recordOf(key: string): string {
    return this.#pathOf(key, recordSuffix);
  }

  #pathOf(key: string, suffix: string): string {
    return join(this.directory, `${key}${suffix}`);
  }
}

/** The record comes first (D1). */
const namesOf = (key: string): readonly string[] =>
  [recordSuffix, usersSuffix, listingSuffix, ''].map((suffix) => `${key}${suffix}`);

/** A record survives a reboot only if its files were synced (D2). */
const isValid = ({ isSynced, boot }: SourceRecord): boolean => isSynced || boot === bootId;
