// The actions on peers. Each confirmation shows how many voters the cluster can lose before and after the change.

import type { ClusterView, PeerView } from '../../protocol/api/api.ts';
import type { Text } from '../model/cells.ts';
import { type Outcome, say } from '../model/outcome.ts';
import { ask, deleteKey, line, write } from '../model/questions.ts';
import { plural } from '../model/wording.ts';
import type { World } from '../model/world.ts';
import type { KindAction } from './kind-view.ts';

export const peerActions: readonly KindAction<PeerView>[] = [
  {
    key: 'T',
    hint: 'transfer',
    description: 'transfer leadership to it',
    role: 'admin',
    label: ({ voter, role }) => (voter && role !== 'leader' ? 'Transfer leadership' : undefined),
    run: ([id], world) => transfer(world, id),
  },
  {
    key: 'P',
    hint: 'promote',
    description: 'promote a learner that has caught up',
    role: 'admin',
    label: ({ voter }) => (voter ? undefined : 'Promote'),
    run: ([id], world) => promotePeer(world, id),
  },
  {
    key: deleteKey,
    hint: 'delete',
    description: 'remove it from the cluster',
    role: 'admin',
    label: (_, { cluster }) => (cluster?.peers.length === 1 ? undefined : 'Remove'),
    run: ([id, ...others], world) =>
      others.length === 0
        ? removePeer(world, id)
        : say('one peer at a time: each removal changes the quorum'),
  },
];

/** Without `to`, the leader chooses the most up-to-date voter. */
export function transfer({ cluster }: World, to: string | undefined): Outcome {
  if (cluster === undefined) return say('the leader is not known yet');
  if (to !== undefined && to === cluster.leader) return say(`${to} is already the leader`);
  const lines = [
    line(`${cluster.leader ?? 'the leader'} hands leadership to ${to ?? 'the most up-to-date voter'}`),
    ...quorumLines(cluster, 0),
    line('Writes pause briefly; none is lost.', 'dim'),
  ];
  return ask('Transfer leadership', lines, [
    write(
      'transfer leadership',
      (client) => client.transferLeadership(to),
      ({ leader }) => `${leader} leads`,
    ),
  ]);
}

function removePeer({ cluster }: World, id: string): Outcome {
  const peer = cluster?.peers.find((one) => one.id === id);
  if (cluster === undefined || peer === undefined) return say(`there is no peer ${id}`);
  const lines = [
    line(`peer/${id} is removed permanently: it cannot rejoin with its data`, 'bad'),
    ...quorumLines(cluster, peer.voter ? -1 : 0),
  ];
  return ask('Remove peer', lines, [
    write(
      `remove peer/${id}`,
      (client) => client.removePeer(id),
      ({ tolerance }) => `done, can lose ${tolerance.after}; stop it now`,
    ),
  ]);
}

export function promotePeer({ cluster }: World, id: string): Outcome {
  const peer = cluster?.peers.find((one) => one.id === id);
  if (cluster === undefined || peer === undefined) return say(`there is no peer ${id}`);
  if (peer.voter) return say(`peer/${id} is already a voter`);
  const lines = [line(`peer/${id} becomes a voter`), ...quorumLines(cluster, 1)];
  return ask('Promote peer', lines, [
    write(
      `promote peer/${id}`,
      (client) => client.promotePeer(id),
      ({ tolerance }) => `done, can lose ${tolerance.after}`,
    ),
  ]);
}

const toleranceOf = (voters: number): number => Math.max(0, Math.floor((voters - 1) / 2));

/** The failures that the cluster tolerates by its size, and the voters that are already unreachable. */
function quorumLines({ quorum: { voters, have, need } }: ClusterView, difference: number): readonly Text[] {
  const [before, after] = [toleranceOf(voters), toleranceOf(voters + difference)];
  const change = line(
    `voters ${voters} to ${voters + difference}, can lose ${before} before, ${after} after`,
    after < before ? 'bad' : 'plain',
  );
  const missing = have === null ? 0 : voters - have;
  if (missing === 0) return [change];
  return [change, line(`${plural(missing, 'voter')} of ${voters} unreachable, ${need} are needed`, 'bad')];
}
