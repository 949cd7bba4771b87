// Copies of volumes in a real cluster: the pauses of busy databases, the downtime of a drain, and the costs of a photo library.

import { loadavg } from 'node:os';
import { sqlite } from '../../test/pausing/databases.ts';
import { measureDrain, measurePauses, postgresIn, type Row, start } from './database.ts';
import { benchLibrary } from './library.ts';
import { copierMBOf, type FileSystem, withRig } from './testbed.ts';

const parts: Readonly<Record<string, (copies: number) => Promise<Row>>> = {
  sqlite: benchSqlite,
  postgres: (copies) => benchPostgres('plain', copies),
  'postgres-xfs': (copies) => benchPostgres('xfs', copies),
  'library-100k': (copies) => benchLibrary(100_000, copies),
  'library-1m': (copies) => benchLibrary(1_000_000, copies),
  'postgres-btrfs': (copies) => benchPostgres('btrfs', copies),
};
const defaultParts = ['sqlite', 'postgres', 'postgres-xfs', 'library-100k', 'library-1m'];

export async function benchVolumes(copies: number, names: readonly string[]): Promise<void> {
  for (const name of names.length === 0 ? defaultParts : names) {
    const part = parts[name];
    if (part === undefined) throw new Error(`${name} is none of ${Object.keys(parts).join(', ')}`);
    const sinceMs = performance.now();
    const row = await part(copies);
    const seconds = Math.round((performance.now() - sinceMs) / 1_000);
    process.stdout.write(`${JSON.stringify({ part: name, ...row, load: loadavg()[0], seconds })}\n`);
  }
}

function benchSqlite(copies: number): Promise<Row> {
  return withRig('plain', async (rig) => {
    const database = sqlite(rig.cluster.directory, { megabytes: 50, isMapped: false });
    await start(rig, database);
    return measurePauses(rig, database, copies);
  });
}

function benchPostgres(fileSystem: FileSystem, copies: number): Promise<Row> {
  return withRig(fileSystem, async (rig) => {
    const database = postgresIn(rig);
    const stopLoad = database.load();
    try {
      await start(rig, database);
      const pauses = await measurePauses(rig, database, copies);
      if (fileSystem !== 'plain') return pauses;
      return { ...pauses, drainDowntimeMs: await measureDrain(rig, database), copierMB: copierMBOf(rig) };
    } finally {
      await stopLoad();
    }
  });
}
