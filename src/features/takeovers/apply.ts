// Records this side's takeover.

import type { ApplyResult } from '../../model/command.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { TakeoverCommand } from './schema.ts';

export const takeoverState = {
  appliers: { 'takeover.record': recordTakeover },
  roles: { 'takeover.record': 'admin' },
} satisfies FeatureState<TakeoverCommand>;

function recordTakeover({ security }: Overlay, { signed }: CommandOf<'takeover.record'>): ApplyResult {
  security.put({ kind: 'Takeover', own: signed, gaveWay: [] });
  return { kind: 'done' };
}
