// What the reader of docs/getting-started.md has: a computer, machines without orion, Gitea behind Traefik under Compose, and an S3 bucket.
// The network has no route out, so the Debian packages of the page are installed in advance.

import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../e2e/until.ts';
import { computer, first, second, third } from '../../machines/fleet.ts';
import { control, directory, hostAddress, Machine, spawnInNetwork } from '../../machines/machine.ts';
import { supplyReleaseFiles } from '../../machines/supplies.ts';
import { accessKey, rclone, secretKey } from '../../volumes/backup-tools.ts';
import { curl } from '../clients.ts';
import { gitea } from '../gitea/app.ts';
import { createProxyNetwork, supplyStacks, traefik } from '../household/stacks.ts';
import { publish } from '../images/registry.ts';
import { installDocker } from '../lab.ts';
import { ComposeProject } from '../sites.ts';
import { traefikImage } from '../traefik/images.ts';

export const newMachine = new Machine(5);

/** By the names that the page has for them. */
export const places: Readonly<Record<string, Machine>> = {
  ...Object.fromEntries([first, second, third].map((machine) => [machine.name, machine])),
  'your computer': computer,
  'the new machine': newMachine,
};

const otherNetwork = '10.78.0';
export const elsewhere = ({ address }: Machine): string => address.replace('10.77.0', otherNetwork);

const s3Address = `${hostAddress}:9000`;
export const bucket = `s3:http://${s3Address}/backups`;

/** The tag in the Compose file, which follows the releases of Gitea. */
const movingTag = 'gitea:1.25';

export function releaseGitea(version: string): Promise<void> {
  const image = gitea.images.find(({ name }) => name === `gitea:${version}`) ?? assert.fail(version);
  return publish({ ...image, name: movingTag });
}

async function startS3(): Promise<void> {
  const storage = join(directory, 's3');
  rmSync(storage, { recursive: true, force: true });
  mkdirSync(join(storage, 'backups'), { recursive: true });
  const options = ['--config', '', '--addr', s3Address, '--auth-key', `${accessKey},${secretKey}`];
  const program = rclone ?? assert.fail('rclone is not installed');
  spawnInNetwork(program, 'serve', 's3', ...options, storage).stderr.resume();
  await until('rclone listens', () => curl(`http://${s3Address}/`));
}

/** Starts all but the machines. The computer finds Gitea at the address of the first, and trusts Traefik's certificate. */
export async function startHomelab(): Promise<void> {
  for (const machine of Object.values(places)) await machine.power('wipe');
  await Promise.all([supplyReleaseFiles(), supplyStacks(), control('fetch', 'restic')]);
  await Promise.all([publish(traefikImage), startS3(), computer.power('up')]);
  await computer.root(`echo '${first.address} ${gitea.host}' >> /etc/hosts`);
  await computer.type(`echo 'cacert /share/projects/traefik/certs/cert.pem' > .curlrc`);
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

/** From files that say nothing about orion. Returns Gitea's project. */
export async function startUnderCompose(machine: Machine): Promise<ComposeProject> {
  const [proxy, app] = [new ComposeProject(machine, traefik), new ComposeProject(machine, gitea)];
  await Promise.all([proxy.create(), app.create()]);
  await machine.root(`usermod -aG docker tester; ${createProxyNetwork}
    cd /home/tester/gitea; mv proxy.yaml compose.override.yaml
    sed -i -e '/^x-orion:/,+1d' -e 's/gitea:1[.0-9]*/${movingTag}/' compose.yaml`);
  for (const project of [proxy, app]) await project.compose('up -d');
  return app;
}

/** Their router leads to the registry and the bucket. */
export async function moveToOtherNetwork(machines: readonly Machine[]): Promise<void> {
  await control('lan', 'ip', 'address', 'replace', `${otherNetwork}.1/24`, 'dev', 'br0');
  for (const machine of machines) {
    await machine.root(`sed -i 's/10.77.0/${otherNetwork}/' /etc/systemd/network/eth0.network /etc/hosts
      ip -4 address flush dev eth0; systemctl restart systemd-networkd systemd-networkd-wait-online`);
  }
}
