// The faults and commands of the simulation of synchronous volumes.

import type { VolumeStep } from '../../../../src/features/volumes/control/copies.ts';
import { chooseAutomatically, chooseManually } from '../../../../src/features/volumes/control/failover.ts';
import { mirrorSteps } from '../../../../src/features/volumes/control/mirrors.ts';
import { drawFrom } from '../../faults.ts';
import type { SyncWorld } from './world.ts';

/** Ends a fault. */
type End = () => void;

/** The nodes by their role when the fault strikes. `any` is one of the three. */
type Roles = Readonly<Record<'owner' | 'mirror' | 'third' | 'any', string>>;

const lateMs = { from: 100, to: 5_000 };

export const faults: Readonly<Record<string, (world: SyncWorld, roles: Roles) => readonly End[]>> = {
  'power cut of the owner': (world, { owner }) => [cutPower(world, owner)],
  'power cut of the mirror': (world, { mirror }) => [cutPower(world, mirror)],
  'power cut of both': (world, { owner, mirror }) => [cutPower(world, owner), cutPower(world, mirror)],
  'power cut of the leader': (world) => [crashLeader(world)],
  'power cut of the leader and a node': (world, { any }) => [crashLeader(world), cutPower(world, any)],
  'link cut': (world, { owner, mirror }) => [cutApart(world, owner, mirror)],
  'third node cut from another': (world, { owner, mirror, third }) => [
    cutApart(world, third, world.pick([owner, mirror])),
  ],
  'node cut from the peers': (world, { any }) => [cutOff(world, any)],
  'both cut from the peers': (world, { owner, mirror }) => [cutOff(world, owner), cutOff(world, mirror)],
  'owner cut from all': (world, { owner, mirror, third }) => [
    cutOff(world, owner),
    cutApart(world, owner, mirror),
    cutApart(world, owner, third),
  ],
  'leader cut from the peers': ({ cluster: { links, founders }, leader }) =>
    founders.flatMap(({ name }) => {
      if (leader === undefined || name === leader.name) return [];
      links.cut(leader.name, name);
      return () => links.mend(leader.name, name);
    }),
  'agent killed': (world, { any }) => {
    world.agent(any).kill();
    return [() => world.agent(any).start()];
  },
  'late reports': (world, { any }) => [lag(world, any, 'reports')],
  'late orders': (world, { any }) => [lag(world, any, 'orders')],
  'orders of an earlier link': (world, { owner }) =>
    [...world.node(owner).devices.values()].map((one) => one.replayOrder()),
  move: (world, { mirror, third }) => {
    const [id, to] = [`move-${world.prng.next()}`, world.pick([mirror, third])];
    world.propose(() => ({ kind: 'volume.begin', id, operation: 'move', name: 'data', to }));
    return [];
  },
  drain: (world, { any: name }) => {
    world.propose(() => ({ kind: 'node.drain', name }));
    return [() => world.propose(() => ({ kind: 'node.schedule', name, schedulable: true }))];
  },
  conversion: (world) => {
    world.apply(false);
    return [() => world.apply(true)];
  },
};

function cutPower(world: SyncWorld, name: string): End {
  world.agent(name).losePower();
  for (const device of world.node(name).devices.values()) device.losePower();
  return () => world.agent(name).start();
}

function crashLeader({ leader }: SyncWorld): End {
  leader?.crash('power');
  return () => void (leader?.isDown && leader.start());
}

function cutApart({ cuts }: SyncWorld, ...pair: [string, string]): End {
  cuts.add(pair);
  return () => void cuts.delete(pair);
}

function cutOff(world: SyncWorld, name: string): End {
  world.agent(name).cut(world.cluster.peers.map((peer) => peer.name));
  return () => world.agent(name).mend();
}

function lag(world: SyncWorld, name: string, kind: 'reports' | 'orders'): End {
  const { lagMs } = world.node(name);
  lagMs[kind] = drawFrom(world.prng, lateMs);
  return () => void (lagMs[kind] = 0);
}

/** A user confirms any failover that the route offers. */
export const failOverEagerly = (world: SyncWorld): End =>
  world.repeat(700, () => {
    const choice = world.decide((group, facts) => chooseManually(group, { name: 'data' }, facts));
    if (choice?.kind !== 'chosen') return;
    world.writes.hasConsent = true;
    world.propose(() => ({ kind: 'volume.failover', ...choice.failover }));
  });

/** A second controller, whose decisions reach the log late (M4). It also promotes mirrors for no reason, which must be safe. */
export const decideLate = (world: SyncWorld): End =>
  world.repeat(50, () => {
    const steps = world.decide((group, facts): readonly VolumeStep[] => {
      const changes = mirrorSteps(group, facts, () => undefined).filter(
        ({ kind }) => kind === 'volume.mirror',
      );
      // A change of a current mirror begins a link, so the promotion races with it.
      if (changes.length === 0 && !world.prng.chance(0.01)) return [];
      const choice = chooseAutomatically(group, facts.states.wallMs(), facts);
      return choice.kind === 'chosen'
        ? [{ kind: 'volume.autoFailover', ...choice.failover, lostSeconds: 0 }]
        : changes;
    });
    for (const step of steps ?? [])
      world.cluster.time.after(drawFrom(world.prng, lateMs), () =>
        world.propose((term) => ({ ...step, fence: { term } })),
      );
  });
