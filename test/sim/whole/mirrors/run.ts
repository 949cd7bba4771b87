// One run with synchronous volumes. Random faults overlap, and many wait for a brief phase. The ledger checks the data throughout.
// Once they have ended, the service must write again, with a current mirror, and without a command about its volumes.

import '../bounds.ts';
import { messageOf } from '../../../../src/lib/errors.ts';
import { losslessTargetOf } from '../../../../src/model/volumes/mirrors.ts';
import { drawFrom } from '../../faults.ts';
import { Violation } from '../../observation.ts';
import { runUntil } from '../run.ts';
import { decideLate, failOverEagerly, faults } from './faults.ts';
import { SyncWorld } from './world.ts';

export interface MirrorResult {
  readonly failure: string | undefined;
  readonly counts: ReadonlyMap<string, number>;
}

const faultsPerRun = 10;
const gapMs = { from: 100, to: 9_000 };
/** Unnoticed by DRBD, noticed, and long enough for a node to be down. */
const lengthsMs = [
  { from: 100, to: 2_000 },
  { from: 2_000, to: 6_000 },
  { from: 6_000, to: 20_000 },
];
/** Longer than the limit of a stalled move. */
const livenessMs = 150_000;
const phases = ['current', 'frozen', 'alone', 'resyncing', 'binding', 'moving'] as const;

export async function runMirrors(seed: number, print?: (line: string) => void): Promise<MirrorResult> {
  const world = new SyncWorld(seed, print);
  const { cluster, counts } = world;
  try {
    await play(world);
    return { failure: undefined, counts };
  } catch (error) {
    const detail = error instanceof Violation ? error.message : ((error as Error).stack ?? messageOf(error));
    return { failure: `at ${cluster.time.now.toFixed(3)} ms: ${detail}`, counts };
  }
}

async function play(world: SyncWorld): Promise<void> {
  const { cluster, prng } = world;
  cluster.user.leave();
  for (const peer of cluster.peers) peer.start();
  await reachHealth(world);
  const ends = [failOverEagerly, decideLate].filter(() => prng.chance(0.4)).map((start) => start(world));
  let healedMs = 0;
  for (let count = 0; count < faultsPerRun; count += 1) {
    const awaited = new Set([world.pick(phases), world.pick(phases)].filter((one) => one !== phaseOf(world)));
    await runUntil(cluster, drawFrom(prng, gapMs), () => awaited.has(phaseOf(world)));
    healedMs = Math.max(healedMs, strike(world));
  }
  await runUntil(cluster, healedMs - cluster.time.now + 1, () => false);
  for (const end of ends) end();
  await reachHealth(world);
}

function phaseOf({ writes, nodes }: SyncWorld): (typeof phases)[number] {
  const { metadata, status } = writes.volumes[0] ?? {};
  const kernel = nodes.get(status?.node ?? '')?.devices.get(metadata?.uid ?? '')?.kernel;
  if (status?.operation !== undefined) return 'moving';
  if (kernel?.isFrozen) return 'frozen';
  if (status?.mirror?.state === 'current') return 'current';
  if (kernel?.connection === 'syncing') return 'resyncing';
  return kernel?.connection === 'equal' ? 'binding' : 'alone';
}

/** Returns the time at which the fault has ended. Its parts end in any order. */
function strike(world: SyncWorld): number {
  const { cluster, prng, writes, nodes } = world;
  const status = writes.volumes[0]?.status;
  const [owner = '', mirror = '', third = ''] = new Set(
    [status?.node, status?.mirror?.node, ...nodes.keys()].filter(Boolean),
  );
  const roles = { owner, mirror, third, any: world.pick([owner, owner, mirror, mirror, third]) };
  const [name, begin] = world.pick(Object.entries(faults));
  world.count(`fault: ${name}`);
  world.count(`phase of a fault: ${phaseOf(world)}`);
  const range = world.pick(lengthsMs);
  const lengths = begin(world, roles).map((end) => {
    const ms = drawFrom(prng, range);
    cluster.time.after(ms, end);
    return ms;
  });
  cluster.note('strike', name, JSON.stringify(roles), ...lengths);
  return cluster.time.now + Math.max(0, ...lengths);
}

/** Asks for `sync`, and ends drains. An earlier command may have been lost with its leader. */
function restoreSpecs(world: SyncWorld): void {
  if (world.writes.volumes[0]?.spec.sync !== true) world.apply(true);
  for (const { metadata, spec } of world.leader?.peer?.view.nodes.values() ?? [])
    if (spec.schedulable === false)
      world.propose(() => ({ kind: 'node.schedule', name: metadata.name, schedulable: true }));
}

async function reachHealth(world: SyncWorld): Promise<void> {
  const { cluster, writes, nodes } = world;
  const stop = world.repeat(1_000, () => restoreSpecs(world));
  let row = writes.nextRow();
  const isHealthy = (): boolean => {
    const { volumes } = writes;
    const isSettled =
      losslessTargetOf(volumes) !== undefined &&
      volumes.every(({ spec, status }) => spec.sync === true && status.operation === undefined) &&
      world.leader?.peer?.view.services.get('store')?.status.ready === 1 &&
      cluster.agents.every(
        ({ box, isHeard }) => isHeard && box.programs.size === Number(box.name === volumes[0]?.status.node),
      );
    if (!isSettled) row = writes.nextRow();
    return isSettled && writes.hasRowsAfter(row);
  };
  if (await runUntil(cluster, livenessMs, isHealthy)) return stop();
  const reports = [...nodes.values()].map(({ devices }) => [...devices.values()].map((one) => one.report()));
  const state = JSON.stringify([writes.volumes.map(({ status }) => status), reports]);
  throw new Violation(`liveness: no service that writes, with a current mirror; ${state}`);
}
