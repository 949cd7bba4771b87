// Scenarios: a cluster, its traffic, and the faults to draw from.

import { addressFaults } from './address/faults.ts';
import { alertFaults } from './alerts/faults.ts';
import { type FaultName, generalFaults, type Step, volumeMatrix } from './faults/plan.ts';

/** `named`: peers have host names. `released`: everything starts with the last release. Both are open clusters. */
export type Setup = 'open' | 'locked' | 'named' | 'released';

export interface Scenario {
  readonly faults: readonly FaultName[];
  /** Each fault occurs alone, and together with one of these. */
  readonly partners: readonly FaultName[];
  /** With these, the agents run the ledger (volumes/) and nothing else, and a round consists of these steps. */
  readonly volumeSteps?: readonly Step[];
  /** With a router and a client of that address (address/). */
  readonly hasSharedAddress?: true;
  /** With a channel, and with the workloads of alerts/ instead of the usual ones. */
  readonly hasAlerts?: true;
  /** The seed chooses one. */
  readonly setups: readonly Setup[];
  readonly peers: number;
  /** With agents, the traffic includes services and jobs. */
  readonly agents: number;
  /** Multiplies the pace of the traffic. */
  readonly rate: number;
  readonly watchers: number;
}

const base = { partners: [], setups: ['open'], peers: 3, agents: 0, rate: 1, watchers: 4 } as const;
const common: readonly FaultName[] = [
  'kill-leader',
  'kill-follower',
  'kill-all',
  'pause-leader',
  'isolate-leader',
  'isolate-follower',
  'line',
  'loss',
];

export const scenarios = {
  mix: {
    ...base,
    agents: 3,
    setups: ['open', 'locked', 'named'],
    faults: generalFaults,
    partners: generalFaults,
  },
  kill: {
    ...base,
    rate: 4,
    faults: ['kill-leader', 'kill-follower', 'kill-majority', 'kill-all', 'kill-starting'],
  },
  linearizability: {
    ...base,
    rate: 4,
    faults: ['kill-leader', 'kill-follower', 'pause-leader', 'pause-follower', 'isolate-leader'],
  },
  idempotency: { ...base, rate: 4, faults: ['kill-leader', 'deafen-leader', 'half-open'] },
  watching: { ...base, watchers: 120, faults: ['kill-leader', 'pause-leader', 'pause-follower', 'snapshot'] },
  partitions: {
    ...base,
    peers: 5,
    faults: [
      'isolate-leader',
      'isolate-follower',
      'isolate-minority',
      'isolate-all',
      'mute-leader',
      'deafen-leader',
      'line',
      'ring',
    ],
    partners: common,
  },
  links: { ...base, faults: ['loss', 'delay', 'half-open'], partners: common },
  addresses: { ...base, agents: 2, setups: ['open', 'locked'], faults: ['readdress'], partners: common },
  names: { ...base, agents: 2, setups: ['named'], faults: ['silent-name-server'], partners: common },
  disks: {
    ...base,
    faults: ['disk-full', 'disk-fails', 'disk-hangs', 'disk-slow'],
    partners: [...common, 'snapshot', 'replace-member'],
  },
  clocks: {
    ...base,
    agents: 2,
    setups: ['open', 'locked'],
    faults: ['clock-jump'],
    partners: [...common, 'rollout'],
  },
  members: {
    ...base,
    faults: ['add-member', 'remove-member', 'replace-member', 'snapshot'],
    partners: common,
  },
  services: {
    ...base,
    agents: 3,
    faults: [
      'rollout',
      'drain',
      'kill-agent',
      'pause-agent',
      'crash-node',
      'isolate-node',
      'cut-node-from-leader',
    ],
    partners: [...common, 'rollout', 'drain'],
  },
  'shared-address': {
    ...base,
    agents: 3,
    rate: 0.2,
    watchers: 0,
    setups: ['open', 'locked'],
    hasSharedAddress: true,
    faults: Object.keys(addressFaults) as FaultName[],
  },
  alerts: {
    ...base,
    agents: 3,
    rate: 0.2,
    watchers: 0,
    setups: ['open', 'locked'],
    hasAlerts: true,
    faults: Object.keys(alertFaults) as FaultName[],
  },
  volumes: {
    ...base,
    agents: 3,
    rate: 0.2,
    watchers: 0,
    setups: ['open', 'locked'],
    faults: [...new Set(volumeMatrix.flat())],
    volumeSteps: volumeMatrix,
  },
  certificates: { ...base, agents: 2, setups: ['locked'], faults: ['renew-certificates'], partners: common },
  upgrade: {
    ...base,
    agents: 3,
    setups: ['released'],
    faults: ['upgrade', 'kill-leader', 'isolate-leader'],
    partners: [...common, 'upgrade'],
  },
} satisfies Record<string, Scenario>;

export type ScenarioName = keyof typeof scenarios;
