// dnsmasq, nginx and Samba are adopted from Compose, and go through all machines of house.ts. After each event, their own logs
// must show the true address of every client, at each address of the cluster. No firewall has a rule for their ports.

import assert from 'node:assert/strict';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { until } from '../e2e/until.ts';
import { statusOf, untilSurvives } from '../real-apps/cluster.ts';
import { ComposeProject } from '../real-apps/sites.ts';
import { apply, first, formCluster, machines, onAll, second, third, untilThreeVote } from './fleet.ts';
import { house, openPort, publicAddressOf, sharedAddress, startHouse } from './house.ts';
import type { Machine } from './machine.ts';
import type { Scenario } from './scenarios.ts';
import { fromInternet, fromLan, fromStranger, inOwnContainer, inReplica, onHost, Visits } from './visits.ts';

const readLogs = 'cat /log/dnsmasq /log/nginx /log/samba';
const client = { name: 'client', image: house.image, everyNode: true };

/** The rules return after about 12 s. The rest is for the requests, on a busy host. */
const flushMs = 40_000;

const entrancesOf = (nodes: readonly Machine[]): readonly string[] => [
  ...nodes.map(({ address }) => address),
  sharedAddress,
];

/** As users of ufw keep it over a reboot. */
const blockStranger = String.raw`printf '*filter\n:DOCKER-USER - [0:0]\n-A DOCKER-USER -s ${fromStranger.address} -j DROP\nCOMMIT\n' >> /etc/ufw/after.rules
  ufw reload`;

async function runUnderCompose(): Promise<void> {
  const project = new ComposeProject(first, house);
  await project.create();
  await project.compose('up -d');
  const visits = new Visits(() => project.exec('web', readLogs), [first.address]);
  await visits.untilVisitorIsSeen();
  await visits.assertSeen([fromLan, fromStranger]);
  await first.root(blockStranger);
  await visits.assertBlocked(fromStranger);
}

/** It responds on port 8081 with the address of its client. */
const who = { image: house.image, command: ['nginx', '-c', '/etc/house/who.conf'] };

const untilVisitorIs = (pattern: RegExp, entrance: string, port: number): Promise<unknown> =>
  until(`${entrance}:${port} responds`, () =>
    fromInternet.run(`curl -fsS -m 3 http://${publicAddressOf(entrance)}:${port}/`),
  ).then((address) => assert.match(address, pattern));

async function runBehindProxy(): Promise<void> {
  const pair = {
    ...who,
    name: 'pair',
    replicas: 2,
    ports: [{ name: 'http', target: 8_081, publish: 8_082 }],
  };
  await onAll((machine) => openPort(machine, 8_082));
  await apply(pair);
  for (const entrance of entrancesOf(machines))
    await untilVisitorIs(/^192\.88\.99\.(12[89]|1[3-9]\d|2\d\d)$/, entrance, 8_082);
  await first.type('orion delete service pair --yes');
}

/** On a node without the shared address. As under Compose, only that node's firewall needs a rule. */
async function runOnHostNetwork(): Promise<void> {
  const { address } = JSON.parse(await first.type('orion cluster status -o json')) as ClusterView;
  const node = address?.holder === first.name ? second : first;
  await openPort(node, 8_081);
  await first.type(`orion node label ${node.name} hub=yes`);
  const hub = { ...who, name: 'hub', container: { network: 'host' }, placement: { where: 'hub=yes' } };
  await apply(hub);
  await untilVisitorIs(new RegExp(`^${fromInternet.address}$`), sharedAddress, 8_081);
  await first.type('orion delete service hub --yes');
}

export const ports: Scenario = () => {
  const visits = new Visits(() => first.type(`orion exec house-web -- ${readLogs}`), entrancesOf(machines));

  /** The app must settle on one of `candidates`. `nodes` are those that are up. */
  async function assertAllSeen(candidates: readonly Machine[], nodes = machines): Promise<void> {
    await until('the app runs on its node', async () => {
      const placed = (await statusOf(house)).nodes.join();
      assert.ok(
        candidates.some(({ name }) => name === placed),
        `it is on ${placed}`,
      );
      return true;
    });
    await visits.untilVisitorIsSeen();
    await visits.assertSeen([
      fromLan,
      fromInternet,
      ...nodes.flatMap((node) => [onHost(node), inOwnContainer(node), inReplica(client.name, node)]),
    ]);
    await visits.assertBlocked(fromStranger);
  }

  const keepingFlows = (line: string): Promise<void> =>
    visits.assertFlowsSurvive(async () => {
      await first.type(line);
      await visits.untilVisitorIsSeen();
    });

  const restart = (): Promise<void> => keepingFlows('orion restart house-dns --wait');

  async function moveTo(machine: Machine): Promise<void> {
    await keepingFlows(`orion volume move app/house ${machine.name}`);
    await assertAllSeen([machine]);
  }

  /** It does not try the engines' own containers, whose rules are the engines' to restore. */
  async function flush(nodes: readonly Machine[]): Promise<void> {
    await Promise.all(nodes.map((node) => node.root('nft flush ruleset')));
    await visits.untilVisitorIsSeen(flushMs);
    await visits.assertSeen([
      fromLan,
      ...nodes.flatMap((node) => [onHost(node), inReplica(client.name, node)]),
    ]);
    await visits.assertBlocked(fromStranger);
  }

  return {
    'Docker with ufw, Docker with firewalld, Podman with ufw, and a router': startHouse,
    'under Compose, the servers see their clients, and DOCKER-USER blocks a stranger': runUnderCompose,
    'a cluster with a shared address adopts them': async () => {
      await formCluster('--yes');
      await first.type(`orion address set ${sharedAddress}`);
      await apply(client);
      await first.root('usermod -aG docker tester');
      await first.type('orion adopt --yes --timeout 10m 2>&1');
    },
    'on Docker with ufw, they see every client but the stranger': () => assertAllSeen([first]),
    'a UDP client keeps its port over a restart on Docker': restart,
    'and over a move to Docker with firewalld, where they see the same': () => moveTo(second),
    "a new rule in that machine's DOCKER-USER holds through every node": async () => {
      const rule = `DOCKER-USER -s ${fromLan.address} -j DROP`;
      await second.root(`iptables -I ${rule}`);
      await visits.assertBlocked(fromLan);
      await second.root(`iptables -D ${rule}`);
      // The nodes apply it themselves until the agent has read the firewall again.
      await until('the rule is lifted', () => visits.assertSeen([fromLan]).then(() => true), flushMs);
    },
    'firewalld and ufw are reloaded': async () => {
      await second.root('firewall-cmd --reload');
      for (const machine of [first, third]) await machine.root('ufw reload');
      await visits.untilVisitorIsSeen(flushMs);
      await assertAllSeen([second]);
    },
    'a move to Podman with ufw': () => moveTo(third),
    'a UDP client keeps its port over a restart on Podman': restart,
    'behind the proxy of two replicas, the visitor still has a public address': runBehindProxy,
    "a server on the host's network sees the visitor at the shared address": runOnHostNetwork,
    'a flush of the firewall on Podman': () => flush([third]),
    'a reboot': async () => {
      await third.power('off');
      await third.power('up');
      await untilThreeVote();
      await first.type(`orion rollout status ${client.name}`);
      await assertAllSeen([third]);
    },
    'a pulled plug': async () => {
      await untilSurvives(house, [third]);
      await third.power('pull');
      visits.entrances = entrancesOf([first, second]);
      await assertAllSeen([first, second], [first, second]);
    },
    'a flush of both firewalls on Docker': () => flush([first, second]),
  };
};
