// Ends a dialog whose manifest the cluster has accepted.

import type { ApplyResponse } from '../../src/protocol/api/api.ts';
import { closeDialog } from '../ui/modal.tsx';
import { toast } from '../ui/toast.tsx';

export function announceSaved(title: string, { warnings = [] }: ApplyResponse): void {
  closeDialog();
  toast.set({
    text: [`Saved ${title}`, ...warnings].join('; '),
    tone: warnings.length > 0 ? 'warn' : 'good',
  });
}
