// Records this side's takeover, its rival, and the return of its former peers.

import type { ApplyResult } from '../../model/command.ts';
import { lineageOf } from '../../model/takeover.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { TakeoverCommand } from './schema.ts';

export const takeoverState = {
  appliers: {
    'takeover.record': recordTakeover,
    'takeover.rival': recordRival,
    'takeover.return': recordReturn,
  },
  roles: { 'takeover.record': 'admin', 'takeover.rival': 'peer', 'takeover.return': 'peer' },
} satisfies FeatureState<TakeoverCommand>;

function recordTakeover({ security }: Overlay, { signed }: CommandOf<'takeover.record'>): ApplyResult {
  security.put({ kind: 'Takeover', own: signed, away: signed.takeover.formers });
  return { kind: 'done' };
}

function recordRival({ security }: Overlay, { rival }: CommandOf<'takeover.rival'>): ApplyResult {
  const row = security.takeover ?? { kind: 'Takeover', away: [] };
  const own = row.own?.takeover;
  const settled = [...lineageOf(own).map(({ id }) => id), ...(own?.overrules ?? [])];
  if (!settled.includes(rival.id)) security.put({ ...row, rival });
  return { kind: 'done' };
}

function recordReturn(
  { security, time }: Overlay,
  { peer, step }: CommandOf<'takeover.return'>,
): ApplyResult {
  const row = security.takeover;
  const former = row?.away.find(({ name }) => name === peer);
  if (row === undefined || former === undefined) return { kind: 'done' };
  const others = row.away.filter((one) => one !== former);
  security.put({ ...row, away: step === 'rejoined' ? others : [...others, { gaveWayAt: time, ...former }] });
  return { kind: 'done' };
}
