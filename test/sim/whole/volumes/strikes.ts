// The faults of the simulation of volumes, and the phases in which they strike.

import { present, unreachable } from '../../../../src/lib/assert.ts';
import type { Prng } from '../../../../src/lib/prng.ts';
import type { SimAgent } from '../agent.ts';
import type { WholeCluster } from '../cluster.ts';
import type { WholePeer } from '../whole-peer.ts';
import { emptyDisk, type VolumeDisk } from './disk.ts';
import type { VolumeLedger } from './ledger.ts';
import type { NodeVolumes } from './node-volumes.ts';
import type { SimPlace } from './place.ts';

export const phases = [
  'copy/capturing',
  'copy/sending',
  'copy/applying',
  'move/preparing',
  'move/stopping',
  'move/finishing',
  'move/promoting',
  'failover/waiting',
  'failover/promoting',
] as const;

const nodeFaults = [
  'copier killed',
  'agent killed',
  'cut off from the peers',
  'without power',
  'disk full',
  'disk missing',
  'disk read-only',
  'disk replaced',
  'disk rolled back',
  'byte flipped',
  'clock wrong',
] as const;

const sharedFaults = ['leader killed', 'nodes cut apart', 'random commands'] as const;

export interface Fault {
  readonly kind: (typeof nodeFaults)[number] | (typeof sharedFaults)[number];
  /** The source is the owner at the beginning, and the target is the node that receives the data. */
  readonly on?: 'source' | 'target';
}

export const faults: readonly Fault[] = [
  ...nodeFaults.flatMap((kind) => (['source', 'target'] as const).map((on) => ({ kind, on }))),
  ...sharedFaults.map((kind) => ({ kind })),
];

export const faultText = ({ kind, on }: Fault): string => (on === undefined ? kind : `${on}: ${kind}`);

/** orion must recover from all other faults by itself. */
export const needsUser = ({ kind }: Fault): boolean =>
  kind === 'disk replaced' || kind === 'disk rolled back' || kind === 'random commands';

export interface Strike {
  readonly phase: (typeof phases)[number];
  readonly fault: Fault;
}

/** Consecutive seeds go through all of them, and the first few already have each fault and each phase. */
export const strikes: readonly Strike[] = phases.flatMap((_, round) =>
  faults.map((fault, at) => ({ fault, phase: present(phases[(at + round) % phases.length], 'a phase') })),
);

export interface SimNode {
  readonly name: string;
  readonly agent: SimAgent;
  readonly volumes: NodeVolumes;
}

export interface Scene {
  readonly cluster: WholeCluster;
  readonly ledger: VolumeLedger;
  readonly prng: Prng;
  readonly leader: WholePeer | undefined;
  /** Nodes that reach no other node. */
  readonly apart: Set<string>;
  /** An earlier state of each disk, by node. */
  readonly snapshots: ReadonlyMap<string, VolumeDisk>;
  /** Returns what stops them. */
  readonly startCommands: () => () => void;
}

const yearMs = 365 * 86_400_000;
const nothing = (): void => {};

/** Returns what ends the fault. */
export function strike(kind: Fault['kind'], { name, agent, volumes }: SimNode, scene: Scene): () => void {
  const { place, copier } = volumes;
  switch (kind) {
    case 'copier killed':
      copier.kill();
      return nothing;
    case 'agent killed':
      agent.kill();
      return () => agent.start();
    case 'cut off from the peers':
      agent.cut(scene.cluster.peers.map((peer) => peer.name));
      return () => agent.mend();
    case 'without power':
      agent.losePower();
      return () => agent.start();
    case 'disk full':
      return trouble(place, 'full');
    case 'disk missing':
      return trouble(place, 'unmounted');
    case 'disk read-only':
      return trouble(place, 'readOnly');
    case 'disk replaced':
    case 'disk rolled back':
      agent.losePower();
      place.disk =
        kind === 'disk replaced' ? emptyDisk(undefined) : present(scene.snapshots.get(name), 'a snapshot');
      scene.ledger.lostData();
      return () => agent.start();
    case 'byte flipped':
      for (const data of [...place.disk.directories.values(), ...place.disk.copies.values()])
        data.isRotten = true;
      return nothing;
    case 'clock wrong':
      agent.box.clockAheadMs = scene.prng.chance(0.5) ? 3 * yearMs : -3 * yearMs;
      return nothing;
    case 'leader killed': {
      const leader = present(scene.leader, 'no peer was struck before');
      leader.crash('killed');
      return () => void (leader.isDown && leader.start());
    }
    case 'nodes cut apart':
      scene.apart.add(name);
      return () => void scene.apart.delete(name);
    case 'random commands':
      return scene.startCommands();
    default:
      return unreachable(kind);
  }
}

function trouble(place: SimPlace, kind: SimPlace['trouble']): () => void {
  place.trouble = kind;
  return () => void (place.trouble = undefined);
}
