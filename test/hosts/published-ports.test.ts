// Every box answers for a service whose only replica listens on the loopback of one of them.

import { expect, onTestFinished, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { Node } from '../../src/model/objects.ts';
import { request } from '../e2e/http.ts';
import { echoScript } from '../e2e/services.ts';
import { startCluster } from './cluster.ts';
import { canHost, Hosts } from './hosts.ts';

test.skipIf(!canHost)(
  'a published port leads to the replica from every box but a witness, also while no peer answers',
  async () => {
    const hosts = await Hosts.start(['pi-1', 'pi-2', 'pi-3']);
    onTestFinished(() => hosts.close());
    const { boxes } = hosts;
    const cluster = await startCluster(hosts);
    const service = {
      name: 'web',
      script: echoScript('a'),
      more: { ports: [{ name: 'http', publish: 3_000 }] },
    };
    const manifest = cluster.manifest('web', [service]);
    await cluster.until('the manifest is accepted', async () => {
      const { api } = await cluster.leader();
      return (await request(`${api}/api/apply`, { method: 'POST', body: manifest })).status < 300;
    });
    const [replica] = await cluster.untilRuns('web', 1);
    /** What a client in each box gets from each box. */
    const answers = async (): Promise<unknown[]> => {
      const urls = await Promise.all(
        boxes.flatMap((from) => boxes.map(({ address }) => from.reach(`http://${address}:3000`))),
      );
      return Promise.all(
        urls.map(async (url) => {
          const { status, body } = await request<string>(url, { timeoutMs: 5_000 });
          if (status !== 200) throw new Error(`${url} answers ${status}`);
          return JSON.parse(body) as unknown;
        }),
      );
    };
    const first = await cluster.until('all boxes answer', answers);
    expect(new Set(first.map((answer) => JSON.stringify(answer))).size).toBe(1);
    expect(first).toHaveLength(9);
    const nodes = await cluster.list<Node>('nodes');
    expect(nodes.map(({ status }) => status.proxy?.problems)).toEqual([undefined, undefined, undefined]);

    const spare = present(
      boxes.find(({ name }) => name !== replica?.spec.node),
      'two boxes have no replica',
    );
    const witnessUrl = `${(await cluster.leader()).api}/api/nodes/${spare.name}/witness`;
    const atSpare = await spare.reach(`http://${spare.address}:3000`);
    await request(witnessUrl, { method: 'POST' });
    await cluster.until('a witness closes the port', () =>
      request(atSpare).then(
        () => false,
        () => true,
      ),
    );
    await request(witnessUrl.replace(/witness$/, 'unwitness'), { method: 'POST' });
    await cluster.until('all boxes answer again', answers);

    await Promise.all(cluster.peers.map((peer) => peer.kill()));
    await Promise.all(cluster.agents.map((agent) => agent.kill()));
    expect(await answers()).toEqual(first);
    expect(replica?.status.ports['http']).not.toBe(3_000);
  },
);
