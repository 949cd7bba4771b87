// Three members of etcd. A write is a put through the JSON gateway.

import { join } from 'node:path';
import { Connections } from '../../test/chaos/http.ts';
import type { Host } from '../../test/chaos/network/network.ts';
import { bodyOf, type Server, ServerProcess, type System } from './system.ts';

interface Status {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

const clientUrl = ({ address }: Host): string => `http://${address}:2379`;
const peerUrl = ({ address }: Host): string => `http://${address}:2380`;

export const etcd = (name: string, flags: readonly string[] = []): System => ({
  name,
  start(hosts, directory) {
    const connections = new Connections();
    return Promise.all(
      hosts.map(async (host): Promise<Server> => {
        const url = await host.reach(clientUrl(host));
        return {
          process: new ServerProcess(host, directory, [
            'etcd',
            `--name=${host.name}`,
            `--data-dir=${join(directory, host.name)}`,
            `--listen-client-urls=${clientUrl(host)}`,
            `--advertise-client-urls=${clientUrl(host)}`,
            `--listen-peer-urls=${peerUrl(host)}`,
            `--initial-advertise-peer-urls=${peerUrl(host)}`,
            `--initial-cluster=${hosts.map((one) => `${one.name}=${peerUrl(one)}`).join()}`,
            ...flags,
          ]),
          write: (key, timeoutMs) =>
            connections.send(url, {
              method: 'POST',
              path: '/v3/kv/put',
              body: { key: btoa(key), value: btoa(key) },
              timeoutMs,
            }),
          async leads() {
            const sent = connections.send(url, { method: 'POST', path: '/v3/maintenance/status', body: {} });
            const { header, leader } = await bodyOf<Status>(sent);
            return leader === header.member_id;
          },
        };
      }),
    );
  },
});
