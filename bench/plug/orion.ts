// A secure cluster with a peer, an agent and a proxy on each machine. Its service is a Node program behind a published port.

import { resolve } from 'node:path';
import { agentUnit, peerUnit } from '../../src/cli/install/units.ts';
import { request } from '../../test/e2e/http.ts';
import { projectRoot } from '../../test/e2e/program.ts';
import { startCluster } from '../../test/hosts/cluster.ts';
import { deployWeb } from '../../test/hosts/failover.ts';
import type { Hosts } from '../../test/hosts/hosts.ts';
import { copiesIn } from '../../test/hosts/replicas.ts';
import { applyUnit } from '../idle.ts';
import type { Fleet } from './fleet.ts';

export async function startOrion(hosts: Hosts, build = projectRoot): Promise<Fleet> {
  const cluster = await startCluster(hosts, {
    isSecure: true,
    prepare({ peers, agents }) {
      for (const one of [...peers, ...agents]) one.mainFile = resolve(build, 'dist/src/main.js');
      for (const one of peers) applyUnit(one, resolve(build, 'examples/systemd', peerUnit));
      for (const one of agents) applyUnit(one, resolve(build, 'examples/systemd', agentUnit));
    },
  });
  const call = (method: string, path: string): Promise<boolean> =>
    cluster.until(`${method} ${path} succeeds`, async () => {
      const { api } = await cluster.leader();
      return (await request(`${api}/api/${path}`, { method, security: cluster.security })).status < 300;
    });
  return {
    async leader() {
      await cluster.ready();
      return hosts.box((await cluster.leader()).id);
    },
    async deploy(box) {
      const others = hosts.boxes.filter((one) => one !== box);
      for (const { name } of others) await call('POST', `nodes/${name}/cordon`);
      await deployWeb(cluster, 1);
      for (const { name } of others) await call('POST', `nodes/${name}/uncordon`);
    },
    async remove() {
      await call('DELETE', 'services/web');
      await cluster.until('no replica is left', () => hosts.boxes.flatMap(copiesIn).length === 0);
    },
  };
}
