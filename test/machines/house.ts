// A house for ports.ts: three machines with different engines and firewalls, a laptop, and a router with two hosts behind it.
//
//   pi-1   Docker and ufw          pi-4   the laptop
//   pi-2   Docker and firewalld    pi-5   a visitor from the internet
//   pi-3   Podman and ufw          pi-6   a stranger from the internet, whom pi-1 blocks
//
// The router is the machines' gateway. It forwards 203.0.113.N to 10.77.0.N, so that each address of the cluster can be tried.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { houseImage } from '../real-apps/house/images.ts';
import { buildLayers } from '../real-apps/images/layers.ts';
import { publish, registryAddress, startRegistry, trustRegistry } from '../real-apps/images/registry.ts';
import { installDocker, supplyProject } from '../real-apps/lab.ts';
import { type Engine, supplyCompose, supplyDocker } from './engines.ts';
import { installFirewall } from './firewalls.ts';
import { computer, first, machines, onAll, provision, second, third } from './fleet.ts';
import { control, Machine, run, share } from './machine.ts';

export const house = { name: 'house', image: `${registryAddress}/${houseImage.name}` };
export const sharedAddress = '10.77.0.200';
export const [visitor, stranger] = [new Machine(5), new Machine(6)];

/** The files of the image, so that machines without an engine can run its clients. */
export const clientsRoot = '/share/house';

export const engineOf = (machine: Machine): Engine => (machine === third ? 'podman' : 'docker');

export const publicAddressOf = (address: string): string => address.replace('10.77.0.', '203.0.113.');

export const openPort = (machine: Machine, port: number): Promise<string> =>
  machine.root(machine === second ? `firewall-cmd --add-port=${port}/tcp` : `ufw allow ${port}/tcp`);

/** Publishes the image, and unpacks it to `clientsRoot`. */
export async function supplyClients(): Promise<void> {
  await publish(houseImage);
  const root = join(share, 'house');
  mkdirSync(root, { recursive: true });
  for (const { file } of await buildLayers(houseImage)) await run('tar', ['-xf', file], root);
}

async function supply(): Promise<void> {
  await Promise.all([supplyDocker(), supplyCompose(), supplyProject(house), supplyClients()]);
  await startRegistry();
}

async function startEmpty(machine: Machine): Promise<void> {
  await machine.power('wipe');
  await machine.power('up');
}

/** Starts `outsiders` in the internet, from where the router forwards to each of `targets`. */
export async function startRouter(outsiders: readonly Machine[], targets: readonly string[]): Promise<void> {
  for (const machine of outsiders) await startEmpty(machine);
  const links = outsiders.map(({ name }) => name.replace('-', ''));
  const forwards = targets.map((address) => `ip daddr ${publicAddressOf(address)} dnat to ${address};`);
  const script = `ip link add wan up type bridge
    for address in 203.0.113.1 ${targets.map(publicAddressOf).join(' ')}; do ip address add $address/24 dev wan; done
    for link in ${links.join(' ')}; do ip link set $link master wan; done
    sysctl -qw net.ipv4.ip_forward=1
    sysctl -eqw net.bridge.bridge-nf-call-iptables=0
    nft 'table ip router {
      chain forwards { type nat hook prerouting priority dstnat; ${forwards.join(' ')} }
      chain firewall { type filter hook forward priority filter; policy drop; ct status dnat accept; }
    }'`;
  await control('lan', 'sh', '-ec', script);
  for (const machine of outsiders) {
    await machine.root(`sed -i 's/10.77.0/203.0.113/' /etc/systemd/network/eth0.network
      ip -4 address flush dev eth0; systemctl restart systemd-networkd systemd-networkd-wait-online`);
  }
}

/** With vfs, each container would copy the whole image. */
const usePodmanOverlay = `podman system reset --force; ${trustRegistry}
  sed -i 's/"vfs"/"overlay"/; s,/var/lib/containers,/plain/containers,' /etc/containers/storage.conf
  systemctl stop podman.service`;

/** The machines have the image and orion's program, but are no cluster yet. */
export async function startHouse(): Promise<void> {
  await Promise.all([supply(), provision('current')]);
  await startEmpty(computer);
  await startRouter([visitor, stranger], [...machines.map(({ address }) => address), sharedAddress]);
  await installFirewall('ufw', [first, third]);
  await installFirewall('firewalld', [second]);
  await onAll(async (machine) => {
    await (engineOf(machine) === 'docker' ? installDocker(machine) : machine.root(usePodmanOverlay));
    await machine.root(`${engineOf(machine)} pull -q ${house.image}`);
  });
}
