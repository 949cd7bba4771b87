// Records this side's takeover, its rival, and the return or removal of its former peers.

import type { ApplyResult } from '../../model/command.ts';
import { type AwayPeer, awayPeersOf, lineageOf } from '../../model/takeover.ts';
import { dismissFormerPeer } from '../../server/state/apply/former-peers.ts';
import { revokeMachineTokens } from '../../server/state/apply/token.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { TakeoverCommand } from './schema.ts';

export const takeoverState = {
  appliers: {
    'takeover.record': recordTakeover,
    'takeover.rival': recordRival,
    'takeover.return': recordReturn,
    'takeover.remove': removeFormerPeer,
  },
  roles: {
    'takeover.record': 'admin',
    'takeover.rival': 'peer',
    'takeover.return': 'peer',
    'takeover.remove': 'admin',
  },
} satisfies FeatureState<TakeoverCommand>;

function recordTakeover(
  { security }: Overlay,
  { signed, members = [] }: CommandOf<'takeover.record'>,
): ApplyResult {
  const before = awayPeersOf({ clusterId: signed.takeover.clusterId, security });
  const rival = security.takeover?.rival;
  const away = signed.takeover.formers.map((former): AwayPeer => {
    const { storeId } = members.findLast(({ name }) => name === former.name) ?? {};
    const key = security.credential('peer', former.name)?.key;
    if (storeId !== undefined) return { ...former, signer: { storeId, ...(key && { key }) } };
    const { signer, isRemoved } = before.find(({ name }) => name === former.name) ?? {};
    // A rival has to hear that it was overruled, even if a user has removed it.
    return {
      ...former,
      ...(signer && { signer }),
      ...(isRemoved && former.name !== rival?.peer && { isRemoved }),
    };
  });
  security.put({ kind: 'Takeover', own: signed, away });
  return { kind: 'done' };
}

function recordRival({ security }: Overlay, { rival }: CommandOf<'takeover.rival'>): ApplyResult {
  const row = security.takeover ?? { kind: 'Takeover', away: [] };
  const own = row.own?.takeover;
  const settled = [...lineageOf(own).map(({ id }) => id), ...(own?.overrules ?? [])];
  if (!settled.includes(rival.id)) security.put({ ...row, rival });
  return { kind: 'done' };
}

function recordReturn(overlay: Overlay, { peer, step }: CommandOf<'takeover.return'>): ApplyResult {
  const { security, time } = overlay;
  const row = security.takeover;
  if (row === undefined) return { kind: 'done' };
  if (step === 'gave-way') dismissFormerPeer(overlay, peer, { gaveWayAt: time });
  else if (step === 'refused')
    security.put({
      ...row,
      away: row.away.map((one) => (one.name === peer ? { refusedAt: time, ...one } : one)),
    });
  else security.put({ ...row, away: row.away.filter(({ name }) => name !== peer) });
  return { kind: 'done' };
}

function removeFormerPeer(overlay: Overlay, { peer }: CommandOf<'takeover.remove'>): ApplyResult {
  if (dismissFormerPeer(overlay, peer, { isRemoved: true })) revokeMachineTokens(overlay, peer);
  return { kind: 'done' };
}
