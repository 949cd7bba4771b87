// The cluster's part of its recovery sheet (src/platform/recovery-sheet/), and the command that records a print.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';

const recoverySheetSchema = z.strictObject({
  cluster: z.string().describe('Its name.'),
  clusterId: z.string().describe('Its id.'),
  stateRepository: z
    .string()
    .describe('The repository with the backups of its state. Its name identifies the recovery key.'),
  targets: z
    .array(
      z.strictObject({
        name: z.string().describe('Its name.'),
        repository: z.string().describe('Its location.'),
        password: z.string().describe('The value of its password.'),
        credentials: z.string().optional().describe('The value of its credentials. Absent: it needs none.'),
      }),
    )
    .describe('All backup targets.'),
  text: z.string().optional().describe('The sheet, with a blank for the recovery key. Since 0.6.0.'),
  warnings: z.array(z.string()).readonly().optional().describe('What a recovery would not bring back.'),
});

export type RecoverySheet = z.infer<typeof recoverySheetSchema>;

/** `by`: the caller. */
export interface SheetCommand {
  readonly kind: 'recoverySheet.print';
  readonly fingerprint: string;
  readonly by: string;
}

export const recoverySheetModel = {
  commands: commandSet<SheetCommand>({ 'recoverySheet.print': true }),
  responses: { RecoverySheet: recoverySheetSchema },
} satisfies FeatureModel;
