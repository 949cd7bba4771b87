// Stages the data of imports, and of restores from this node's kept data and copies. A source is only read.

import { existsSync } from 'node:fs';
import { compareGenerations } from '../../../src/model/volumes/generations.ts';
import type { DataSource } from '../../../src/model/volumes/status-schema.ts';
import type { Staging, VolumeExtension, VolumeHost } from '../orders/extension.ts';
import { assertUnused, directoryOf, type ImportEngine, type ImportSource } from './import-source.ts';

interface Options {
  readonly host: VolumeHost;
  readonly engine: ImportEngine;
  readonly agentDirectory: string;
}

export const localSources = (options: Options): VolumeExtension => ({
  stage(staging) {
    const { source } = staging;
    if (source.kind === 'kept') return stageKept(options.host, source, staging);
    if (source.kind === 'copy') return stageCopy(options.host, source, staging);
    return source.kind === 'backup' ? undefined : stageImport(options, source, staging);
  },
});

async function stageImport(options: Options, source: ImportSource, staging: Staging): Promise<void> {
  const { host, engine } = options;
  const from = await directoryOf(source, options);
  await assertUnused(source, from, engine);
  await host.run('copyTree', { from, to: staging.data }, staging);
  await assertUnused(source, from, engine);
}

async function stageKept(
  host: VolumeHost,
  { volume, id }: Extract<DataSource, { kind: 'kept' }>,
  staging: Staging,
): Promise<void> {
  const from = host.layout.kept().find((one) => one.id === id && one.name === volume)?.path;
  if (from !== undefined) await host.run('copyTree', { from, to: staging.data }, staging);
  // Kept data is renamed before its first file is removed, so the copy is whole if the path still exists.
  if (from === undefined || !existsSync(from)) throw new Error(`the kept data ${id} was removed`);
}

async function stageCopy(
  host: VolumeHost,
  { volume, generation }: Extract<DataSource, { kind: 'copy' }>,
  staging: Staging,
): Promise<void> {
  const replaced = new Error('a newer copy has replaced that one');
  const ordered = host
    .orders()
    .groups.flatMap(({ volumes }) => volumes)
    .find(({ name }) => name === volume);
  if (ordered === undefined) throw new Error(`this node no longer holds a copy of ${volume}`);
  await host.withGenerations([{ name: volume, uid: ordered.uid }], staging, async ([held], signal) => {
    if (held === undefined || compareGenerations(held.generation, generation) !== 0) throw replaced;
    await host.run('copyTree', { from: held.data, to: staging.data }, { ...staging, signal });
  });
}
