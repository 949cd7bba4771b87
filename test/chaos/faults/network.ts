// Faults of the network. Those between servers need only hosts and a network, so they apply to other systems, too.

import type { Prng } from '../../../src/lib/prng.ts';
import {
  type Host,
  type Link,
  linksBetween,
  linksFrom,
  linksOutside,
  type Network,
} from '../network/network.ts';
import { pick, shuffled } from '../random.ts';
import { type Fault, type Injection, nodeHoldSeconds } from './fault.ts';

interface Server {
  readonly id: string;
  readonly host: Host;
}

interface NetworkStage {
  readonly fleet: {
    readonly network: Network;
    readonly peers: readonly Server[];
    readonly agents: readonly Server[];
  };
  readonly prng: Prng;
  readonly leader: Server;
  readonly followers: readonly [Server, ...Server[]];
  readonly node: () => Server;
}

const hostsOf = (servers: readonly Server[]): Host[] => servers.map(({ host }) => host);
const idsOf = (servers: readonly Server[]): string => servers.map(({ id }) => id).join(' ');

async function cut(
  { fleet }: NetworkStage,
  named: readonly Server[],
  links: readonly Link[],
): Promise<Injection> {
  return { target: idsOf(named), heal: await fleet.network.drop(links, 100) };
}

/** Clients still reach both sides. */
function separate(stage: NetworkStage, side: readonly Server[]): Promise<Injection> {
  const rest = [...stage.fleet.peers, ...stage.fleet.agents].filter((server) => !side.includes(server));
  return cut(stage, side, linksBetween(hostsOf(side), hostsOf(rest)));
}

const arrange = (stage: NetworkStage, shape: 'line' | 'ring', order: readonly Server[]): Promise<Injection> =>
  cut(stage, order, linksOutside(shape, hostsOf(order)));

export const networkFaults = {
  'isolate-leader': { inject: (stage) => separate(stage, [stage.leader]) },
  'isolate-follower': { inject: (stage) => separate(stage, [stage.followers[0]]) },
  'isolate-minority': {
    needs: ['five peers'],
    inject: (stage) => separate(stage, [stage.leader, stage.followers[0]]),
  },
  'isolate-all': {
    stopsWrites: true,
    inject: (stage) =>
      cut(stage, stage.fleet.peers, linksFrom(hostsOf(stage.fleet.peers), hostsOf(stage.fleet.peers))),
  },
  'mute-leader': {
    inject: (stage) => cut(stage, [stage.leader], linksFrom([stage.leader.host], hostsOf(stage.followers))),
  },
  'deafen-leader': {
    inject: (stage) => cut(stage, [stage.leader], linksFrom(hostsOf(stage.followers), [stage.leader.host])),
  },
  line: { inject: (stage) => arrange(stage, 'line', [stage.leader, ...stage.followers]) },
  ring: {
    needs: ['five peers'],
    inject: (stage) => arrange(stage, 'ring', shuffled(stage.prng, stage.fleet.peers)),
  },
  loss: {
    holdSeconds: [6, 12],
    async inject({ fleet }) {
      const hosts = hostsOf(fleet.peers);
      return { target: '30 % between peers', heal: await fleet.network.drop(linksFrom(hosts, hosts), 30) };
    },
  },
  delay: {
    needs: ['delay'],
    async inject({ fleet, leader, prng }) {
      const delayMs = pick(prng, [20, 80, 200]);
      const heal = await fleet.network.delay(leader.host, { delayMs, jitterMs: delayMs / 4 });
      return { target: `${leader.id}, ${delayMs} ms`, heal };
    },
  },
  'half-open': {
    async inject({ fleet, leader, followers, prng }) {
      const { id, host } = pick(prng, [leader, followers[0]]);
      await fleet.network.halfOpen(host, hostsOf([...fleet.peers, ...fleet.agents]));
      return { target: id, heal: () => {} };
    },
  },
  'isolate-node': {
    needs: ['agents'],
    holdSeconds: nodeHoldSeconds,
    inject: (stage) => separate(stage, [stage.node()]),
  },
  'cut-node-from-leader': {
    needs: ['agents'],
    holdSeconds: [4, 12],
    inject: (stage) => cut(stage, [stage.node()], linksBetween([stage.node().host], [stage.leader.host])),
  },
} satisfies Record<string, Fault<NetworkStage>>;
