// A Compose app on Podman, on machines whose network other programs manage: NetworkManager with DHCP from dnsmasq, systemd-resolved,
// nftables and WireGuard.

import assert from 'node:assert/strict';
import type { Node } from '../../src/model/objects.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { until } from '../e2e/until.ts';
import { startApp, visitApp } from './compose-app.ts';
import { untilAppWorks, untilShows } from './firewalls.ts';
import {
  computer as router,
  first,
  formCluster,
  machines,
  onAll,
  provision,
  second,
  untilDoctorIsContent,
} from './fleet.ts';
import { control, type Machine } from './machine.ts';
import type { Scenario } from './scenarios.ts';

const configured = machines.map(({ address }) => address);
const renumbered = ['10.78.0.31', '10.78.0.32', '10.78.0.33'];
const shared = { address: '10.77.0.200' };

async function install(name: string, targets: readonly Machine[]): Promise<void> {
  await control('fetch', name);
  const line = `DEBIAN_FRONTEND=noninteractive apt-get install -qq -o Dpkg::Options::=--force-unsafe-io /share/packages/${name}/*.deb`;
  await Promise.all(targets.map((machine) => machine.root(line)));
}

/** The router gives these addresses to the machines when they next ask. */
function offer(addresses: readonly string[]): Promise<string> {
  const hosts = addresses.map((address, at) => `--dhcp-host=02:77:00:00:00:0${at + 1},${address}`);
  return router.root(`systemctl stop dhcp || true
    systemd-run -q --collect -u dhcp dnsmasq -k --no-resolv --leasefile-ro --dhcp-authoritative --local=/#/ \
      --dhcp-range=10.77.0.0,static --dhcp-range=10.78.0.0,static --host-record=router.example.org,${router.address} ${hosts.join(' ')}`);
}

async function lease(addresses: readonly string[], targets = machines): Promise<void> {
  await offer(addresses);
  await Promise.all(targets.map((machine) => machine.root('nmcli connection up cable')));
  await untilWorksAt(addresses);
}

/** Peers and nodes have exactly these addresses, the app responds at each, and it reaches the outside by name. */
async function untilWorksAt(addresses: readonly string[]): Promise<void> {
  await until(`peers and nodes are at ${addresses.join(', ')}`, async () => {
    const { peers } = JSON.parse(await first.type('orion cluster status -o json')) as ClusterView;
    const { items } = JSON.parse(await first.type('orion get nodes -o json')) as { items: Node[] };
    assert.deepEqual(
      peers.map(({ api }) => new URL(api).hostname),
      addresses,
    );
    assert.deepEqual(
      items.map(({ status }) => status.address),
      addresses,
    );
    return true;
  });
  await untilAppWorks(addresses.map((address) => ({ address })));
  await untilShows(
    'orion exec guestbook-web -- timeout 5 wget -qO- http://router.example.org/hostname',
    /pi-4/,
  );
}

/** A VPN with a routing table of its own, as Tailscale has. It has the ranges of Podman, apps and services, and no endpoint. */
const startVpn = String.raw`umask 077; cat > /etc/wireguard/office.conf <<CONF
[Interface]
PrivateKey = $(wg genkey)
Address = 100.64.0.2/32
Table = 52
PostUp = ip rule add lookup 52
[Peer]
PublicKey = $(wg genkey | wg pubkey)
AllowedIPs = 10.88.0.0/15, 172.16.0.0/16, 247.0.0.0/8
CONF
systemctl start wg-quick@office`;

/** A second device in the same LAN, whose routes count only without the cable. */
const addWifi = (machine: Machine): Promise<string> =>
  machine.root(`nmcli connection add type macvlan ifname wlan0 con-name wifi dev eth0 mode bridge ipv6.method disabled \
    ipv4.method manual ipv4.addresses ${wifiOf(machine)}/24 ipv4.gateway ${router.address} ipv4.dns ${router.address} ipv4.route-metric 600`);

const wifiOf = ({ name }: Machine): string => name.replace('pi-', '10.77.0.5');

const containers = (): Promise<string> => second.root('podman ps -q | sort');

export const networks: Scenario = () => ({
  'three machines with NetworkManager, systemd-resolved and DHCP': async () => {
    await provision('current');
    await router.power('wipe');
    await router.power('up');
    await install('dnsmasq-base', [router]);
    await router.root('ip address add 10.78.0.14/24 dev eth0; systemd-run -q busybox httpd -f -h /etc');
    await control('lan', 'ip', 'address', 'replace', '10.78.0.1/24', 'dev', 'br0');
    await offer(configured);
    for (const name of ['systemd-resolved', 'network-manager']) await install(name, machines);
    await onAll((machine) =>
      machine.root(`systemctl mask -q --now systemd-networkd.socket systemd-networkd systemd-networkd-wait-online
        ip address flush dev eth0; systemctl restart systemd-resolved NetworkManager
        nmcli connection add type ethernet ifname eth0 con-name cable ipv6.method disabled connection.autoconnect-priority 1
        nmcli connection up cable; grep -q 127.0.0.53 /etc/resolv.conf`),
    );
  },
  'a Compose app runs on them': async () => {
    await formCluster();
    await startApp();
    await first.type(`orion address set ${shared.address}`);
    await untilWorksAt(configured);
    await untilDoctorIsContent();
  },
  'both programs restart, and names still resolve': async () => {
    await onAll((machine) => machine.root('systemctl restart NetworkManager systemd-resolved'));
    await untilWorksAt(configured);
    await visitApp(shared);
    assert.match(await second.root('resolvectl query guestbook-web.orion'), / 247\./);
    assert.match(
      await second.root('busybox nslookup -type=a router.example.org 127.53.0.1:10053'),
      /10\.77\.0\.14/,
    );
  },
  'networking is turned off and on': async () => {
    await onAll((machine) => machine.root('nmcli networking off; sleep 8; nmcli networking on'));
    await untilWorksAt(configured);
    await visitApp(shared);
  },
  'a firewall that blocks names is named, and its reload restarts no container': async () => {
    const before = await containers();
    await second.root(
      `nft 'add table inet strict; add chain inet strict closed { type filter hook input priority 0; }; add rule inet strict closed iifname "orion*" udp dport 53 drop'`,
    );
    await untilShows('orion why guestbook-web', /cannot reach Podman's DNS server/);
    await second.root('systemctl restart nftables');
    await untilWorksAt(configured);
    assert.equal(await containers(), before);
  },
  'a VPN that takes the range of the app is named, and the hint helps': async () => {
    for (const name of ['wireguard-tools', 'wireguard-go']) await install(name, [second]);
    await second.root(startVpn);
    await untilShows('orion why guestbook-web', /to office, whose range collides/);
    await first.type('orion stop app/guestbook --wait');
    await until('its network is gone', async () => (await second.root('podman network ls -q')) === 'podman');
    await first.type('orion start app/guestbook');
    await untilWorksAt(configured);
  },
  'the cluster moves to Wi-Fi, and back to the cable': async () => {
    await onAll(addWifi);
    await onAll((machine) => machine.root('nmcli connection up wifi; ip -4 address flush dev eth0'));
    await untilWorksAt(machines.map(wifiOf));
    await lease(configured);
    await onAll((machine) => machine.root('nmcli connection delete wifi'));
  },
  'DHCP gives one machine a new address': () => lease(configured.with(1, '10.77.0.22'), [second]),
  'DHCP gives each machine the address of another': () => lease(['10.77.0.13', '10.77.0.11', '10.77.0.12']),
  'DHCP gives all machines addresses in a new range': () => lease(renumbered),
  'the machines reboot there, and their own commands still work': async () => {
    await onAll((machine) => machine.power('off'));
    await control('up', '1', '2', '3');
    await untilWorksAt(renumbered);
    await first.type('orion login');
    await untilDoctorIsContent();
  },
  'the configured addresses return': async () => {
    await lease(configured);
    await visitApp(shared);
    await untilDoctorIsContent();
    await router.power('wipe');
  },
});
