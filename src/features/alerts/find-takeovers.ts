// Finds a rival takeover, former peers that refuse to give way, and those that have given way and wait to rejoin.

import { awayPeersOf, rivalOf } from '../../model/takeover.ts';
import type { Facts, Finding } from './finding.ts';

export function* findTakeovers({ view }: Pick<Facts, 'view'>): Generator<Finding> {
  const own = view.security.takeover?.own;
  const rival = rivalOf(view);
  const away = awayPeersOf(view);
  if (rival !== undefined) {
    // A side that descends from this one sees no rival, and one whose peer is no signer of this side prevails in vain.
    const isOneSided =
      own?.takeover.clusterId !== view.clusterId ||
      rival.follows.some(({ id }) => id === own.takeover.id) ||
      away.every(({ signer }) => signer?.storeId !== rival.storeId);
    const hint = isOneSided
      ? `run \`orion cluster prevail\` here to keep this side, or else the line of \`orion cluster invite\` from ${rival.peer} on each machine of this side`
      : 'run `orion cluster prevail` on the side that is to stay';
    yield {
      kind: 'problem',
      alert: 'takeover-rival',
      subject: rival.peer,
      severity: 'critical',
      summary: `${rival.peer} has taken over at ${rival.time}, and runs the apps, too: ${hint}`,
      forMs: 0,
    };
  }
  for (const { name, refusedAt, gaveWayAt, isRemoved } of away) {
    if (refusedAt === undefined || gaveWayAt !== undefined || isRemoved === true || name === rival?.peer)
      continue;
    yield {
      kind: 'problem',
      alert: 'takeover-rival',
      subject: name,
      severity: 'critical',
      summary: `${name} does not give way, because its side has removed or does not know the peer of this takeover. Both sides run the apps: run \`orion cluster invite\` on the side that is to stay, and its line on each machine of the other`,
      forMs: 0,
    };
  }
  for (const { name, gaveWayAt, isRemoved } of away) {
    // A user who has removed the peer or its node does not want it back.
    if (gaveWayAt === undefined || isRemoved === true || view.nodes.get(name) === undefined) continue;
    yield {
      kind: 'problem',
      alert: 'peer-gave-way',
      subject: name,
      severity: 'warning',
      summary: `${name} is back, and has given way to the takeover. Its later data is in \`orion volume history\`. To let it rejoin, run the line of \`orion cluster invite\` on it`,
      forMs: 0,
    };
  }
}
