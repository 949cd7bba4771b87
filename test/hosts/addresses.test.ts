// Boxes that get other addresses by DHCP: nobody edits a file, and everything is found again.

import { expect, onTestFinished, test } from 'vitest';
import { request } from '../e2e/http.ts';
import { echoScript } from '../e2e/services.ts';
import type { Box } from './box.ts';
import { startCluster } from './cluster.ts';
import { canHost, Hosts } from './hosts.ts';
import { readdress, untilFound } from './moving.ts';
import { ask } from './replicas.ts';

test.skipIf(!canHost)(
  'after a power cut all boxes have other addresses, and the cluster is back',
  async () => {
    const hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3']);
    onTestFinished(() => hosts.close());
    const cluster = await startCluster(hosts);
    const manifest = cluster.manifest('web', [
      { name: 'web', script: echoScript('a', '0.0.0.0'), replicas: 3, ports: ['http'] },
    ]);
    const leader = await cluster.leader();
    expect((await request(`${leader.api}/api/apply`, { method: 'POST', body: manifest })).status).toBe(202);
    await cluster.untilRuns('web', 3);

    for (const box of hosts.boxes) await box.crash();
    const before = hosts.boxes.map(({ address }) => address);
    // One gets the former address of another: another peer answers there now.
    const after = ['10.218.7.1', before[0] ?? '', '10.218.7.3'];
    for (const [i, box] of hosts.boxes.entries()) await readdress(cluster, box, after[i] ?? '');
    for (const box of hosts.boxes) box.boot();

    await untilFound(hosts, cluster);
    const [first] = hosts.boxes as [Box];
    for (const replica of await cluster.untilRuns('web', 3)) {
      await cluster.until('it answers', () => ask(hosts, first, replica));
    }
  },
);
