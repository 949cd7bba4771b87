// Three peers of one build of orion. A write is a setting.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { Connections } from '../../test/chaos/http.ts';
import type { Host } from '../../test/chaos/network/network.ts';
import { bodyOf, type Server, ServerProcess, type System } from './system.ts';

const apiOf = ({ address }: Host): string => `http://${address}:6060`;

export const orion = (name: string, mainFile: string): System => ({
  name,
  start(hosts, directory) {
    const config = join(directory, 'cluster.toml');
    const peers = hosts.map(
      (host) => `[[peer]]\nid = "${host.name}"\napi = "${apiOf(host)}"\nraft = "${host.address}:7060"`,
    );
    writeFileSync(config, ['[cluster]\nname = "bench"\ninsecure = true', ...peers].join('\n'));
    const connections = new Connections();
    return Promise.all(
      hosts.map(async (host): Promise<Server> => {
        const url = await host.reach(apiOf(host));
        const flags = ['--config', config, '--id', host.name, '--data-dir', join(directory, host.name)];
        return {
          process: new ServerProcess(host, directory, [
            process.execPath,
            mainFile,
            'peer',
            'start',
            ...flags,
          ]),
          write: (key, timeoutMs) =>
            connections.send(url, {
              method: 'PUT',
              path: `/api/settings/${key}`,
              body: { data: key },
              timeoutMs,
            }),
          leads: async () =>
            (await bodyOf<ClusterView>(connections.send(url, { path: '/api/cluster' }))).leader === host.name,
        };
      }),
    );
  },
});
