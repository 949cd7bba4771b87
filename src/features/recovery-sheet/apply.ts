// Records at each backup target that a recovery sheet was printed.

import type { ApplyResult } from '../../model/command.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import type { CommandOf } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { SheetCommand } from './schema.ts';

export const recoverySheetState = {
  appliers: { 'recoverySheet.print': recordPrint },
  roles: { 'recoverySheet.print': 'admin' },
} satisfies FeatureState<SheetCommand>;

function recordPrint(overlay: Overlay, { fingerprint, by }: CommandOf<'recoverySheet.print'>): ApplyResult {
  const sheet = { time: overlay.time, fingerprint };
  for (const target of overlay.backupTargets()) {
    const { kind, metadata, status } = target;
    overlay.put('backupTarget', { ...target, status: { ...status, sheet } });
    recordEvent(overlay, {
      regarding: { kind, name: metadata.name, uid: metadata.uid },
      type: 'Normal',
      reason: 'SecretsRead',
      message: `${by} printed a recovery sheet with its password and credentials`,
      source: 'peer',
    });
  }
  return { kind: 'done' };
}
