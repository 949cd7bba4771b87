// A real PostgreSQL whose node is drained while a client inserts rows.

import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres, postgres } from '../pausing/databases.ts';
import { Writer } from '../pausing/writer.ts';
import { VolumeRig } from './rig.ts';

test.skipIf(!hasPostgres)('a drain under inserts loses no committed row, nor does the way back', async () => {
  const rig = await VolumeRig.start();
  onTestFinished(() => rig.stop());
  const { directory } = rig.cluster;
  const { command } = postgres(directory, { scale: 1, clients: 0 });
  const service = { name: 'db', path: '/', command, mounts: [{ volume: 'db' }], stop: { signal: 'SIGINT' } };
  await rig.apply('db', [], { services: [service], volumes: [{ name: 'db', pauseSeconds: 60 }] });
  const writer = new Writer({ connection: `host=${directory} user=orion dbname=postgres`, paceMs: 1 });
  await writer.start();
  onTestFinished(() => writer.stop());

  for (const epoch of [2, 3]) {
    const { node: from = '' } = (await rig.volume('db')).status;
    await writer.assertNothingLost();
    expect(await rig.cli('node', 'drain', from, '--wait')).toMatchObject({ exitCode: 0 });

    const { status } = await rig.volume('db');
    expect(status).toMatchObject({ epoch, node: expect.not.stringMatching(from) });
    await writer.assertNothingLost();
    expect(await rig.cli('node', 'uncordon', from)).toMatchObject({ exitCode: 0 });
  }
});
