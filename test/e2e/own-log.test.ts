// Peers and agents whose own log cannot be written.

import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Cluster } from './cluster.ts';
import { request } from './http.ts';
import { canMountTmpfs, fillUp, mountTmpfs } from './mounts.ts';

test.skipIf(!canMountTmpfs)(
  'a cluster works while the disk of its own logs is full, and tells what happened there is free space',
  async () => {
    const cluster = await Cluster.create({ peers: 1 });
    onTestFinished(() => cluster.stop());
    const logs = join(cluster.directory, 'logs');
    cluster.closers.push(mountTmpfs(logs, 1));
    const makeRoom = fillUp(logs, 0);
    await cluster.startAll();
    const [peer] = cluster.peers;
    const [agent] = cluster.agents;
    const { status } = await request(`${peer?.api}/api/settings/a`, { method: 'PUT', body: { data: 'b' } });
    expect(status).toBe(201);
    expect(peer?.log()).toBe('');
    makeRoom();
    await cluster.until('the logs are written', () =>
      [peer?.log().includes('peer started'), agent?.log().includes('session opened')].every(Boolean),
    );
  },
);
