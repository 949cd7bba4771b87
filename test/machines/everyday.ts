// A Compose app on machines with ufw and Docker goes through the events of ordinary hosts. After each, it responds through every
// node, or a status names the cause.

import assert from 'node:assert/strict';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { guestbookImageName } from '../apps/guestbook.ts';
import { until } from '../e2e/until.ts';
import { installEngines } from './engines.ts';
import {
  deployBehindFirewall,
  fixFirewall,
  installFirewall,
  untilAppWorks,
  untilShows,
} from './firewalls.ts';
import {
  apply,
  faultsOf,
  first,
  joinLine,
  machines,
  onAll,
  provision,
  second,
  third,
  untilDoctorIsContent,
  untilThreeVote,
} from './fleet.ts';
import { control, type Machine } from './machine.ts';
import type { Scenario } from './scenarios.ts';

/** Built-in alerts are active once the cluster has a rule. */
const alerts = [{ name: 'disk', metric: 'node.diskPercent', above: 99 }];

/** The copy of its volume makes another node listen on port 9060. */
const diary = {
  name: 'diary',
  image: guestbookImageName('redis'),
  container: { pull: 'never' },
  mounts: [{ volume: 'diary', target: '/data' }],
};

/** The app must work with the peers at exactly these addresses. */
async function untilSettledAt(addresses: readonly string[]): Promise<void> {
  await untilAppWorks(addresses.map((address) => ({ address })));
  await until(`the peers are at ${addresses.join(', ')}`, async () => {
    const { peers } = JSON.parse(await first.type('orion cluster status -o json')) as ClusterView;
    assert.deepEqual(peers.map(({ api }) => new URL(api).hostname).toSorted(), addresses.toSorted());
    return true;
  });
}

/** Takes the ports of the switch down, so that systemd-networkd removes the addresses. */
async function flapLinks(targets: readonly Machine[]): Promise<void> {
  const set = (state: string): string =>
    targets.map(({ name }) => `ip link set ${name.replace('-', '')} ${state}`).join('; ');
  await control('lan', 'sh', '-ec', `${set('down')}; sleep 8; ${set('up')}`);
  await untilSettledAt(machines.map(({ address }) => address));
}

const setAddress = (machine: Machine, address: string): Promise<string> =>
  machine.root(
    `sed -i 's,^Address=.*,Address=${address}/24,' /etc/systemd/network/eth0.network; networkctl reload`,
  );

export const everyday: Scenario = () => ({
  'three machines with Docker and ufw': async () => {
    await provision('current');
    await installEngines('docker');
    await installFirewall('ufw');
  },
  'without consent, ufw stays closed, and the hints lead to a cluster': async () => {
    const founded = await first.type('orion cluster init 2>&1');
    assert.match(founded, /ufw allow 9160\/tcp.*orion doctor --fix/s);
    assert.equal(await first.type('orion doctor --fix; echo $?'), '2');
    const line = `${joinLine(founded)} --yes`;
    assert.match((await second.attempt(line)).stderr, /still trying.*orion doctor --fix/s);
    await fixFirewall(first);
    const next = joinLine(await second.type(line));
    await third.type(`echo y | script -qec '${next}' /dev/null`); // At a terminal.
    await untilThreeVote();
  },
  ...deployBehindFirewall,
  'blocked ports are named by get nodes, why and an alert': async () => {
    await apply(diary, { alerts, volumes: [{ name: 'diary' }] });
    await onAll((machine) => machine.root('ufw prepend reject 9000:9100/tcp'));
    await second.root('ufw deny 8060/tcp');
    const named = /port 8060 of pi-2 .* from pi-1, pi-3/;
    await untilShows('orion get nodes', named);
    await untilShows('orion why app/guestbook', named);
    await untilShows('orion why diary', /port 9060 of pi-/);
    await untilShows('orion get alerts', /port-blocked +firing/);
  },
  'doctor opens them': async () => {
    await onAll(fixFirewall);
    await untilAppWorks();
  },
  'ufw is reloaded': async () => {
    await onAll((machine) => machine.root('ufw reload'));
    await untilAppWorks();
  },
  "the link of the app's machine drops for 8 s": () => flapLinks([second]),
  'all links drop for 8 s': () => flapLinks(machines),
  'nftables is reloaded, which flushes all rules, and ufw is started again': async () => {
    await onAll((machine) => machine.root('systemctl restart nftables'));
    await untilAppWorks();
    await onAll((machine) => machine.root('ufw --force enable; ufw status | grep -qx "Status: active"'));
    await untilAppWorks();
  },
  'Docker and all running units of orion restart at once, as with needrestart': async () => {
    const units = `$(systemctl list-units --plain --no-legend --state=running 'orion-*.service' | cut -d' ' -f1)`;
    await onAll((machine) => machine.root(`systemctl restart docker ${units}`));
    await untilAppWorks();
    await untilDoctorIsContent();
    assert.deepEqual(
      await onAll((machine) => machine.root(`systemctl list-units --failed --no-legend 'orion-*'`)),
      ['', '', ''],
    );
  },
  "the app's machine gets a new address": async () => {
    await setAddress(second, '10.77.0.22');
    await untilSettledAt([first.address, '10.77.0.22', third.address]);
  },
  'all machines get new addresses': async () => {
    const addressOf = ({ name }: Machine): string => name.replace('pi-', '10.77.0.3');
    await onAll((machine) => setAddress(machine, addressOf(machine)));
    await until('the context has a new address', () =>
      first.type(`orion context add home https://${addressOf(first)}:6060 --replace`),
    );
    await untilSettledAt(machines.map(addressOf));
    await untilDoctorIsContent();
  },
  'doctor names userns-remap': async () => {
    await third.root(
      `mkdir -p /etc/docker; echo '{"userns-remap":"tester"}' > /etc/docker/daemon.json; systemctl restart docker`,
    );
    assert.match((await faultsOf(third))['engine'] ?? '', /userns-remap/);
  },
});
