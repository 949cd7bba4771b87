// Stages the data of imports, and of restores from this node's kept data and copies. A source is only read.
//
// Kept data and copies are verified. Damaged data replaces no volume. It may be all that is left, so it can
// fill a new one, which then has a warning and an event.

import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { randomHex } from '../../../src/lib/hash.ts';
import { compareGenerations } from '../../../src/model/volumes/generations.ts';
import { assertWhole } from '../../../src/model/volumes/history.ts';
import type { DataSource } from '../../../src/model/volumes/status-schema.ts';
import type { VolumeNotice } from '../../../src/protocol/agent/volume-orders.ts';
import type { Staging, VolumeExtension, VolumeHost } from '../orders/extension.ts';
import { stageRevert } from '../orders/moved-original.ts';
import { labelVersion } from '../versions/store.ts';
import { assertUnused, directoryOf, type ImportEngine, type ImportSource } from './import-source.ts';

interface Options {
  readonly host: VolumeHost;
  readonly engine: ImportEngine;
  readonly agentDirectory: string;
}

export function localSources(options: Options): VolumeExtension {
  const { host } = options;
  /** By uid: the new volumes that got damaged data. */
  const notices = new Map<string, VolumeNotice>();
  const restore = async (
    source: Extract<DataSource, { kind: 'kept' | 'copy' }>,
    staging: Staging,
  ): Promise<void> => {
    const { name, uid } = staging.volume;
    const damage = await (source.kind === 'kept'
      ? stageKept(host, source, staging)
      : stageCopy(host, source, staging));
    if (damage === undefined) return void notices.delete(uid);
    if (name === source.volume)
      throw new Error(
        `that entry is damaged: ${damage}; choose another one, or add \`--as NAME\` to get its files in a new volume`,
      );
    const message = `it was restored from damaged data: ${damage}`;
    notices.set(uid, { uid, id: `restore-${randomHex(8)}`, kind: 'repair', message });
  };
  return {
    stage(staging) {
      const { source } = staging;
      if (source.kind === 'kept' || source.kind === 'copy') return restore(source, staging);
      return source.kind === 'backup' ? undefined : stageImport(options, source, staging);
    },
    state: () => ({
      notices: [...notices.values()],
      warnings: [...notices.values()].map(({ uid, message }) => ({ uid, message })),
    }),
  };
}

async function stageImport(options: Options, source: ImportSource, staging: Staging): Promise<void> {
  const { host, engine } = options;
  const from = await directoryOf(source, options);
  await assertUnused(source, from, engine);
  await host.run('copyTree', { from, to: staging.data }, staging);
  await assertUnused(source, from, engine);
}

/** Returns a description of the source's damage, if it has any. So does {@link stageCopy}. */
async function stageKept(
  host: VolumeHost,
  { volume, id }: Extract<DataSource, { kind: 'kept' }>,
  staging: Staging,
): Promise<string | undefined> {
  const kept = host.layout.kept().find((one) => one.id === id && one.name === volume);
  if (kept !== undefined) assertWhole(volume, kept);
  labelVersion(dirname(staging.data), kept?.version);
  if (kept?.isThin === true) {
    const { name, uid, path } = kept;
    const { sites } = host.layout;
    // A revert renames the copy.
    const isOnOneDisk = [path, staging.data].every(
      (one) => sites.around(one).disk === sites.ofCopy(uid).disk,
    );
    const source = {
      name,
      uid,
      entry: dirname(path),
      to: staging.data,
      mayRevert: uid === staging.volume.uid && isOnOneDisk,
    };
    const { reverts, damage } = await host.run('stageThin', source, staging);
    if (!existsSync(path)) throw new Error(`the kept data ${id} was removed`);
    if (reverts) stageRevert(dirname(staging.data), id);
    return damage;
  }
  const from = kept?.path;
  const damage = from === undefined ? undefined : await copyAndVerify(host, from, staging);
  // Kept data is renamed before its first file is removed, so the copy is whole if the path still exists.
  if (from === undefined || !existsSync(from)) throw new Error(`the kept data ${id} was removed`);
  return damage;
}

async function stageCopy(
  host: VolumeHost,
  { volume, generation }: Extract<DataSource, { kind: 'copy' }>,
  staging: Staging,
): Promise<string | undefined> {
  const replaced = new Error('a newer copy has replaced that one');
  const ordered = host
    .orders()
    .groups.flatMap(({ volumes }) => volumes)
    .find(({ name }) => name === volume);
  if (ordered === undefined) throw new Error(`this node no longer holds a copy of ${volume}`);
  return host.withGenerations(
    [{ name: volume, uid: ordered.uid }],
    { ...staging, isExclusive: true },
    async ([held], signal) => {
      if (held === undefined || compareGenerations(held.generation, generation) !== 0) throw replaced;
      labelVersion(dirname(staging.data), held.version);
      return copyAndVerify(host, held.data, { ...staging, signal });
    },
  );
}

/** Verifies the source after the copy, so that it also finds damage that appears meanwhile. */
async function copyAndVerify(host: VolumeHost, from: string, staging: Staging): Promise<string | undefined> {
  await host.run('copyTree', { from, to: staging.data }, staging);
  return host.run('findDamage', { directory: dirname(from) }, staging);
}
