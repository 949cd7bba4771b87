// The world of updates, whose agents also carry out moves, restores and imports. It brings the app `shop` into any step of
// any hold.

import { expect } from 'vitest';
import { appIn } from '../../src/features/updates/state/facts.ts';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody, CommandResult } from '../../src/model/command.ts';
import { type Hold, holdsOn } from '../../src/model/holds/hold.ts';
import { scopeOfAppNamed } from '../../src/model/holds/scope.ts';
import type { Volume } from '../../src/model/objects.ts';
import type { VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { holdText, shownHoldOf } from '../../src/views/explain/hold-text.ts';
import type { Members } from './app-world.ts';
import { mounting } from './copy-world.ts';
import { nodes } from './data-world.ts';
import { UpdateWorld, versionOf } from './update-world.ts';

export const shop = (web: object = {}): Members => ({
  db: { image: 'db:1', ...mounting('data') },
  web: {
    image: 'web:1',
    dependsOn: ['db'],
    ports: [{ name: 'http', target: 80, publish: 8080 }],
    health: { ready: { http: '/' } },
    ...web,
  },
});

/** It runs on n1, and n2 holds the copy of its volume. */
export async function runningShop(services: Members = shop()): Promise<UpdateWorld> {
  const world = await UpdateWorld.copied(services, { name: 'data' });
  const onReport = world.states.onReport.bind(world.states);
  world.states.onReport = (node, state) => {
    const volumes = [...world.lab.state.table('volume').values()];
    onReport(
      node,
      volumes.reduce((sum, volume) => withOperation(world, node, volume, sum), state),
    );
  };
  return world;
}

/** Records that every node has fetched the images. */
export function prefetched(world: UpdateWorld): UpdateWorld {
  const { state, fence } = world.lab;
  for (const { metadata } of state.services.values()) {
    const { name } = metadata;
    const { revision = 0, image } = state.revisionsOf(name).at(-1) ?? {};
    for (const node of nodes)
      world.run({ kind: 'service.prefetched', fence, name, revision, image: image?.id ?? '', node });
  }
  return world;
}

/** Each step of a move or an import succeeds at once. The world itself restores kept data. */
function withOperation(world: UpdateWorld, node: string, volume: Volume, state: VolumeState): VolumeState {
  const { operation } = volume.status;
  if (operation === undefined || operation.kind === 'restore') return state;
  const [{ name, uid }, { id, step, kind, to }] = [volume.metadata, operation];
  const generation = { epoch: volume.status.epoch, number: world.now, time: volume.metadata.createdAt };
  const isWorker = node === (kind === 'move' ? volume.status.node : to);
  return {
    ...state,
    results: isWorker ? [...state.results, { uid, id, step, generation }] : state.results,
    copies: node === to && kind === 'move' ? [{ name, uid, generation }] : state.copies,
  };
}

export const holdsIn = (world: UpdateWorld): readonly Hold[] =>
  holdsOn(scopeOfAppNamed('shop', rowsOf(world.lab.state)));

/** As `orion why` shows it. */
export function shownHold(world: UpdateWorld): string | undefined {
  const { state } = world.lab;
  const hold = shownHoldOf(present(appIn(rowsOf(state), 'shop'), 'the app exists'), {
    nodes: state.nodes.values(),
    assignments: state.assignments.values(),
    volumes: state.table('volume').values(),
  });
  return hold && holdText(hold);
}

/** Lets seconds pass until `holds` is true. `each` is called before each. */
export async function until(
  world: UpdateWorld,
  what: string,
  holds: () => boolean,
  each: () => unknown = () => {},
): Promise<void> {
  for (let seconds = 0; !holds(); seconds++) {
    if (seconds === 200) expect.fail(`${what}, but runs ${world.where().join()}: ${shownHold(world)}`);
    await each();
    await world.pass(1);
  }
}

export const untilStep = (world: UpdateWorld, kind: Hold['kind'], step: Hold['step']): Promise<void> =>
  until(
    world,
    `it should reach ${step}`,
    () => holdsIn(world)[0]?.kind === kind && holdsIn(world)[0]?.step === step,
  );

export const operation = (kind: 'move' | 'restore' | 'import', id: string): CommandBody => {
  const about = { kind: 'volume.begin', id, name: 'data' } as const;
  if (kind === 'move') return { ...about, operation: kind, to: 'n2' };
  const source =
    kind === 'import'
      ? ({ kind: 'path', path: '/srv/old' } as const)
      : ({ kind: 'kept', volume: 'data', id: 'old' } as const);
  return { ...about, operation: kind, to: 'n1', sources: { data: source } };
};

export function crashVersion2(world: UpdateWorld): void {
  world.nodeFault = ({ spec }) =>
    versionOf(spec) === 2 ? { reason: 'CRASH_LOOP', message: 'no such table' } : undefined;
}

/** Updates the app to version 2, and then begins to undo that with its data. */
export async function beginUndo(world: UpdateWorld): Promise<CommandResult> {
  const { state } = world.lab;
  const revision = Math.max(
    ...[...state.services.values()].map(
      ({ metadata }) => state.revisionsOf(metadata.name).at(-1)?.index ?? 0,
    ),
  );
  world.start();
  await until(world, 'the update should end', () => holdsIn(world).length === 0);
  return world.run({ kind: 'update.undo', id: 'held', name: 'shop', revision });
}
