// What the scenarios share: a registry with the images, the apps' project directories, and machines with Docker.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../src/lib/errors.ts';
import { installDockerWith, supplyCompose, supplyDocker } from '../machines/engines.ts';
import { computer } from '../machines/fleet.ts';
import { control, type Machine, share } from '../machines/machine.ts';
import { type Steps, write } from '../machines/steps.ts';
import { prepareSupplies } from '../machines/supplies.ts';
import type { RealApp } from './app.ts';
import { sourceDirectory } from './images/image.ts';
import { publish, registryAddress, startRegistry, trustRegistry } from './images/registry.ts';

export const labSteps = (apps: readonly RealApp[]): Steps => ({
  'a registry has the images': () => supply(apps),
  'a computer with Docker, and a VPN provider': () => startComputer(apps),
});

async function supply(apps: readonly RealApp[]): Promise<void> {
  await control('build');
  await prepareSupplies({ needsReleaseAndApp: false });
  await Promise.all([supplyDocker(), supplyCompose()]);
  for (const image of apps.flatMap(({ images }) => images)) await publish(image);
  await startRegistry();
}

/** Like on a real disk, `directories` and Docker's own are on no overlay. */
export async function installDocker(machine: Machine, directories: readonly string[] = []): Promise<void> {
  await machine.root(`for path in /var/lib/docker ${directories.join(' ')}; do
      mkdir -p $path /plain$path; echo "/plain$path $path none bind" >> /etc/fstab; mount $path
    done
    ${trustRegistry}
    ${installDockerWith('overlay2')}`);
}

/** The user's computer runs the clients, and the servers that apps need outside the cluster. */
async function startComputer(apps: readonly RealApp[]): Promise<void> {
  await computer.power('wipe');
  await computer.power('up');
  await installDocker(computer);
  for (const app of apps) await supplyProject(app);
}

/** Makes the directory that `ComposeProject.create` copies. */
export async function supplyProject(app: Pick<RealApp, 'name' | 'supply'>): Promise<void> {
  const [source, directory] = [join(sourceDirectory, app.name), join(share, 'projects', app.name)];
  fs.cpSync(source, directory, {
    recursive: true,
    filter: (path) => path === source || path.endsWith('.yaml'),
  });
  fs.writeFileSync(join(directory, '.env'), `REGISTRY=${registryAddress}\n`);
  await app.supply?.(directory);
}

export async function writeContainerLogs(machines: readonly Machine[]): Promise<void> {
  for (const machine of machines) {
    const logs = machine.root(`for name in $(docker ps --all --format '{{.Names}}'); do
      echo "── $name on ${machine.name}"; docker logs --tail 8 $name 2>&1 | cut -c-300
    done`);
    write(await logs.catch(messageOf));
  }
}
