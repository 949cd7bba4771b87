// Three Swarm managers with default settings. The service is BusyBox's httpd on the host network, which starts faster than orion's
// service and needs no routing mesh. It needs `dockerd`, `docker` and a static `busybox`.

import { join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import { until } from '../../test/e2e/until.ts';
import type { Box } from '../../test/hosts/box.ts';
import { publishedPort } from '../../test/hosts/failover.ts';
import type { Hosts } from '../../test/hosts/hosts.ts';
import { swarm } from '../outages/swarm.ts';
import type { Fleet } from './fleet.ts';

const importImage = `cp "$(command -v busybox)" . && echo hello > index.html && tar c busybox index.html | docker import - web`;
const createService = `docker service create --detach --name web --no-resolve-image --network host --stop-signal KILL \
  web /busybox httpd -f -p ${publishedPort}`;

export async function startSwarm({ boxes, directory }: Hosts): Promise<Fleet> {
  const managers = await swarm.start(boxes, directory);
  const shell = async (box: Box, script: string): Promise<string> => {
    const host = `DOCKER_HOST=unix://${join(directory, box.name)}.sock`;
    const { exitCode, stdout, stderr } = await box.run('env', [host, 'sh', '-c', script]);
    if (exitCode !== 0) throw new Error(`${script}: ${stderr}`);
    return stdout.trim();
  };
  const onEach = (script: string): Promise<string[]> => Promise.all(boxes.map((box) => shell(box, script)));
  await onEach(importImage);
  const ids = await onEach('docker info --format {{.Swarm.NodeID}}');
  const first = present(boxes[0], 'there are machines');
  return {
    leader: () =>
      until('all nodes are ready', async () => {
        const leads = await Promise.all(managers.map((manager) => manager.leads()));
        const states = await shell(first, 'docker node ls --format {{.Status}}');
        return states.split('\n').every((state) => state === 'Ready') && boxes[leads.indexOf(true)];
      }),
    async deploy(box) {
      const others = ids.filter((_, index) => boxes[index] !== box);
      for (const id of others) await shell(box, `docker node update --availability pause ${id}`);
      await shell(box, createService);
      await until('the task runs', async () => (await shell(box, 'docker ps -q')) !== '');
      for (const id of others) await shell(box, `docker node update --availability active ${id}`);
    },
    async remove() {
      await shell(first, 'docker service rm web');
      await until('no task is left', async () => (await onEach('docker ps -q')).join('') === '');
    },
  };
}
