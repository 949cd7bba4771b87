// The cluster of the screenshots: three secure machines and a laptop on a network of their own. Small scripts play the apps.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assert, present } from '../../src/lib/assert.ts';
import type { Volume } from '../../src/model/objects.ts';
import type { Cluster, ScriptService } from '../e2e/cluster.ts';
import { tokenFor } from '../e2e/locked.ts';
import { mainFile } from '../e2e/program.ts';
import { startCluster } from '../hosts/cluster.ts';
import type { Hosts } from '../hosts/hosts.ts';
import { sharedAddress } from '../hosts/router.ts';
import { madeDirectory } from '../made-directory.ts';
import { webServer } from './shop.ts';

export const homeHosts = ['pi-1', 'pi-2', 'pi-3', 'laptop'];

export interface Home {
  readonly cluster: Cluster;
  /** As the laptop reaches it. */
  readonly api: string;
  readonly token: string;
}

const service = (name: string, replicas: number, more: object = {}): ScriptService => ({
  name,
  script: webServer,
  replicas,
  ports: ['http'],
  health: { ready: { http: '/healthz' } },
  more: { resources: { cpu: 0.1, memory: '128Mi' }, rollout: { healthySeconds: 0 }, ...more },
});

const apps = [
  { name: 'blog', services: [service('blog', 3)] },
  {
    name: 'photos',
    volume: 'library',
    services: [
      service('photos', 2, { dependsOn: ['photos-db', 'thumbnails'] }),
      service('photos-db', 1, { mounts: [{ volume: 'library' }] }),
      service('thumbnails', 2),
    ],
  },
  {
    name: 'vault',
    volume: 'passwords',
    services: [service('vault', 1, { mounts: [{ volume: 'passwords' }] })],
  },
  { name: 'wiki', volume: 'pages', services: [service('wiki', 1, { mounts: [{ volume: 'pages' }] })] },
];

/** Resolves when every app runs, and its data has a copy and a backup. `engineSocket`: the container engine of pi-2. */
export async function startHome(hosts: Hosts, engineSocket: string): Promise<Home> {
  const machines = hosts.boxes.slice(0, 3);
  const laptop = hosts.box('laptop');
  const cluster = await startCluster(hosts, {
    peers: machines,
    nodes: machines,
    name: 'home',
    isSecure: true,
    variablesOf: ({ name, directory }) => [
      `CONTAINER_HOST=unix://${name === 'pi-2' ? engineSocket : join(directory, 'no-engine.sock')}`,
    ],
  });
  await cluster.atHighestLevel();
  const api = `https://${hosts.box('pi-1').address}:6060`;
  const token = await tokenFor(cluster, 'ann');
  const ca = present(cluster.security?.authorities[0], 'the cluster is secure');
  const orion = async (...args: readonly string[]): Promise<void> => {
    const variables = [`ORION_PEERS=${api}`, `ORION_TOKEN=${token}`, `ORION_CA=${ca}`];
    const { exitCode, stdout, stderr } = await laptop.run('env', [
      ...variables,
      process.execPath,
      mainFile,
      ...args,
    ]);
    assert(exitCode === 0, `orion ${args.join(' ')} succeeds: ${stdout}${stderr}`);
  };
  const fileOf = (text: string): string => {
    writeFileSync(join(laptop.directory, 'input'), text);
    return 'input';
  };
  const apply = (name: string, services: readonly ScriptService[], more: object): Promise<void> => {
    const manifest = cluster.manifest(name, services) as { readonly spec: object };
    return orion('apply', '-f', fileOf(JSON.stringify({ ...manifest, spec: { ...manifest.spec, ...more } })));
  };

  await orion('address', 'set', sharedAddress);
  await orion('secret', 'set', 'restic-key', '-f', fileOf('only for screenshots'));
  await orion('secret', 'set', 'ntfy-url', '-f', fileOf(`http://${laptop.address}/home`));
  await apply('home', [], {
    backupTargets: [
      { name: 'nas', repository: madeDirectory(join(hosts.directory, 'nas')), password: 'restic-key' },
    ],
    channels: [{ name: 'phone', ntfy: '${secrets.ntfy-url}' }],
  });
  for (const { name, services, volume } of apps) {
    await apply(name, services, {
      routes: [{ name, host: `${name}.home.arpa`, service: name, tls: 'auto' }],
      volumes: volume === undefined ? [] : [{ name: volume, failover: 'auto', backup: { to: 'nas' } }],
    });
    if (volume !== undefined) await orion('volume', 'backup', volume);
  }
  await cluster.until('every volume has a copy', async () =>
    (await cluster.list<Volume>('volumes')).every(({ status }) => status.copies?.length === 1),
  );
  return { cluster, api, token };
}
