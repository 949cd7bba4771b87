// The process of the crash probe (crash-probe.ts): it only reads the state in argv[2]. It exits with its
// parent, because LevelDB allows only one process per state.

import { nodeDisk } from './node-disk.ts';
import { levelOnDisk, StateDatabase } from './state-database.ts';

process.on('disconnect', () => process.exit(0));

try {
  const path = process.argv[2] ?? '';
  const database = await StateDatabase.open({ path, disk: nodeDisk, levelAt: levelOnDisk });
  await database.record();
  for await (const rows of database.rows()) void rows;
} catch {
  // Errors do not matter here: the peer reads the state again, and reports them.
}
process.exit(0);
