// What the reader of docs/getting-started.md has: a computer, machines without orion, Gitea under Compose, a registry and an S3 bucket.
// The network has no route out, so the Debian packages of the page are installed in advance.

import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../e2e/until.ts';
import { curl } from '../real-apps/clients.ts';
import { gitea } from '../real-apps/gitea/app.ts';
import { publish, startRegistry } from '../real-apps/images/registry.ts';
import { installDocker, supplyProject } from '../real-apps/lab.ts';
import { ComposeProject } from '../real-apps/sites.ts';
import { accessKey, rclone, secretKey } from '../volumes/backup-tools.ts';
import { supplyCompose, supplyDocker } from './engines.ts';
import { computer, first, second, third } from './fleet.ts';
import { control, directory, hostAddress, Machine, spawnInNetwork } from './machine.ts';
import { supplyReleaseFiles } from './supplies.ts';

export const newMachine = new Machine(5);

/** By the names that the page has for them. */
export const places: Readonly<Record<string, Machine>> = {
  ...Object.fromEntries([first, second, third].map((machine) => [machine.name, machine])),
  'your computer': computer,
  'the new machine': newMachine,
};

const otherNetwork = '10.78.0';
export const sharedAddresses = { home: '10.77.0.200', elsewhere: `${otherNetwork}.200` };

const s3Address = `${hostAddress}:9000`;
export const bucket = `s3:http://${s3Address}/backups`;

/** The tag in the Compose file, which follows the releases of Gitea. */
const movingTag = 'gitea:1.25';

function imageNamed(wanted: string): (typeof gitea.images)[number] {
  return gitea.images.find(({ name }) => name === wanted) ?? assert.fail(`no image ${wanted}`);
}

export const releaseGitea = (version: string): Promise<void> =>
  publish({ ...imageNamed(`gitea:${version}`), name: movingTag });

async function startS3(): Promise<void> {
  const storage = join(directory, 's3');
  rmSync(storage, { recursive: true, force: true });
  mkdirSync(join(storage, 'backups'), { recursive: true });
  const options = ['--config', '', '--addr', s3Address, '--auth-key', `${accessKey},${secretKey}`];
  const program = rclone ?? assert.fail('rclone is not installed');
  spawnInNetwork(program, 'serve', 's3', ...options, storage).stderr.resume();
  await until('rclone listens', () => curl(`http://${s3Address}/`));
}

/** Starts all but the machines. */
export async function startHomelab(giteaVersion: string): Promise<void> {
  for (const machine of Object.values(places)) await machine.power('wipe');
  await Promise.all([supplyReleaseFiles(), supplyDocker(), supplyCompose(), control('fetch', 'restic')]);
  await publish(imageNamed('postgres:15'));
  await releaseGitea(giteaVersion);
  await Promise.all([startRegistry(), startS3(), supplyProject(gitea), computer.power('up')]);
  await computer.type(`ln -s /share/release release && ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519`);
}

/** Boots a machine with Docker and restic, at which the computer can log in. */
export async function bootServer(machine: Machine): Promise<void> {
  await machine.power('up');
  await installDocker(machine, ['/var/lib/orion']);
  await machine.root('dpkg -i /share/packages/restic/*.deb; ! command -v node; ! command -v orion');
  const key = await computer.type('cat ~/.ssh/id_ed25519.pub');
  await machine.type(`mkdir -m 700 .ssh && echo '${key}' > .ssh/authorized_keys`);
  const hostKey = await machine.root('systemctl -q enable --now ssh; cat /etc/ssh/ssh_host_ed25519_key.pub');
  await computer.root(`echo '${machine.address} ${machine.name}' >> /etc/hosts
    echo '${machine.name} ${hostKey}' >> /etc/ssh/ssh_known_hosts`);
}

export async function bootWithoutEngine(machine: Machine): Promise<void> {
  await machine.power('up');
  await machine.root('systemctl disable -q --now podman.socket podman.service; rm /usr/bin/podman');
}

/** From a file that says nothing about orion. */
export async function startUnderCompose(machine: Machine): Promise<ComposeProject> {
  const project = new ComposeProject(machine, gitea);
  await project.create();
  await machine.root(`mkdir -p /usr/local/lib/docker/cli-plugins; ln -s /share/docker-compose /usr/local/lib/docker/cli-plugins/
    sed -i -e '/^x-orion:/,+1d' -e 's/gitea:1[.0-9]*/${movingTag}/' /home/tester/gitea/compose.yaml`);
  await project.compose('up -d');
  return project;
}

/** Their router leads to the registry and the bucket. */
export async function moveToOtherNetwork(machines: readonly Machine[]): Promise<void> {
  await control('lan', 'ip', 'address', 'replace', `${otherNetwork}.1/24`, 'dev', 'br0');
  for (const machine of machines) {
    await machine.root(`sed -i 's/10.77.0/${otherNetwork}/' /etc/systemd/network/eth0.network /etc/hosts
      ip -4 address flush dev eth0; systemctl restart systemd-networkd systemd-networkd-wait-online`);
  }
}
