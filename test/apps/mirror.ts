// Runs mirror.mjs, a server that names its client, in containers and in clients.

import { join } from 'node:path';
import { projectRoot } from '../e2e/program.ts';
import { Namespace } from '../hosts/namespace.ts';
import type { AppLab, LabNode } from './app-lab.ts';
import { loadImage } from './images.ts';

export const mirrorProgram = join(projectRoot, 'test/apps/mirror.mjs');
export const visitorAddress = '203.0.113.7';
const image = 'localhost/mirror:1';

const mirrorImage = {
  isAvailable: true,
  user: { name: 'mirror', id: 1_000, home: '/tmp' },
  volumes: [],
  programs: { '/usr/local/bin/node': process.execPath },
  data: [mirrorProgram],
  entry: 'exec "$@"',
  config: ['ENV PATH=/usr/local/bin:/bin'],
};

export const loadMirror = (engine: LabNode['engine']) => loadImage(engine, mirrorImage, image);

/** The fields of a service that listens on these ports. */
export const serving = (...ports: readonly number[]) => ({
  image,
  command: ['node', mirrorProgram, 'serve', ...ports.map(String)],
  stop: { graceSeconds: 20 },
});

/** What the server at each target, such as `tcp:HOST:PORT`, sees as the client's address; `-` without a response. */
export const seenFrom = (client: Namespace, ...targets: readonly string[]) =>
  client
    .do(process.execPath, mirrorProgram, 'ask', ...targets)
    .trim()
    .split('\n');

/** Makes the laptop the router of the nodes, which get strict reverse-path filters. The visitor is behind a link of a small MTU. */
export async function addVisitor({ stranger, nodes }: AppLab): Promise<Namespace> {
  const visitor = await Namespace.start();
  stranger.inside.wire('wan', visitor);
  stranger.inside.do('sh', '-c', 'ip address add 203.0.113.1/24 dev wan && ip link set wan mtu 1280 up');
  stranger.inside.do('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward');
  visitor.do('sh', '-c', `ip address add ${visitorAddress}/24 dev eth0 && ip link set eth0 up`);
  visitor.do('ip', 'route', 'add', 'default', 'via', '203.0.113.1');
  for (const { box } of nodes) {
    box.inside.do('ip', 'route', 'replace', 'default', 'via', stranger.address);
    box.inside.do('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter');
  }
  return visitor;
}
