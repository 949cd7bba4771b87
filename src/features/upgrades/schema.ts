// The kind Upgrade: the request to switch all machines to a release, and its progress.

import { z } from 'zod';
import { commandSet, type FeatureModel } from '../../model/feature.ts';
import { objectHead } from '../../model/metadata.ts';
import { nameSchema } from '../../model/name-schema.ts';
import type { Fenced, Preconditions } from '../../model/preconditions.ts';
import { archiveDigestSchema } from '../../model/services/source-schema.ts';

const machineSchema = z.strictObject({
  name: z.string().describe('Of its node, and of its peer if it has one.'),
  from: z.string().describe('The build that it ran before.'),
  to: z.string().describe('The build that it should run.'),
  archive: z
    .strictObject({
      digest: archiveDigestSchema,
      bytes: z.int().positive().describe('Its size.'),
    })
    .optional()
    .describe('The only tarball that its agent accepts. Absent when it returns to a release on its disk.'),
});

const specSchema = z.strictObject({
  attempt: z
    .int()
    .min(1)
    .describe('Counts the requests, so that an agent can tell a repeated one from the last.'),
  machines: z.array(machineSchema).describe('The machines to switch.'),
  level: z.int().min(1).describe('The feature level at the start. It stays until the upgrade is complete.'),
  undo: z.boolean().describe('Whether this undoes an upgrade.'),
  force: z.boolean().describe('Whether a peer may restart although that interrupts the quorum.'),
});

const statusSchema = z.strictObject({
  state: z
    .enum(['preparing', 'switching', 'complete', 'failed'])
    .describe(
      'preparing: all machines download and unpack the release; switching: they restart, one at a time.',
    ),
  done: z.array(z.string()).describe('The machines that are healthy on the new build, in order.'),
  current: z
    .strictObject({
      name: z.string().describe('Its name.'),
      replicas: z
        .array(z.string())
        .describe('Its assignments that were ready before, and must be ready afterwards.'),
    })
    .optional()
    .describe('The machine that is switching.'),
  message: z.string().optional().describe('Why it failed, or what the next machine waits for.'),
});

const upgradeSchema = z.strictObject({
  ...objectHead('Upgrade', '`name` is always `cluster`.'),
  spec: specSchema.describe('What each machine should run.'),
  status: statusSchema.describe('The progress.'),
});

const upgradeBodySchema = z.strictObject({
  digests: z.array(archiveDigestSchema).max(8).optional().describe('Uploaded releases of one build.'),
  undo: z.boolean().optional().describe('Instead of `digests`: undo the last upgrade.'),
  skip: z.array(nameSchema).max(1_000).optional().describe('Machines to leave as they are.'),
  force: z.boolean().optional().describe('Restart peers even if that interrupts the quorum.'),
});

export type Upgrade = z.infer<typeof upgradeSchema>;
export type UpgradeRequest = Omit<Upgrade['spec'], 'attempt'>;
export type UpgradeBody = z.infer<typeof upgradeBodySchema>;
export type MachineUpgrade = z.infer<typeof machineSchema>;

export type UpgradeCommand =
  | { readonly kind: 'upgrade.start'; readonly spec: UpgradeRequest }
  | ({ readonly kind: 'upgrade.delete'; readonly name: string } & Preconditions)
  | (Fenced & {
      readonly kind: 'upgrade.report';
      readonly resourceVersion: string;
      readonly status: Upgrade['status'];
    });

export const upgradeModel = {
  commands: commandSet<UpgradeCommand>({
    'upgrade.start': true,
    'upgrade.delete': true,
    'upgrade.report': true,
  }),
  objects: { Upgrade: upgradeSchema },
  bodies: { UpgradeBody: upgradeBodySchema },
  refusals: {
    'upgrade-running': () => 'An upgrade is running: `orion upgrade --cluster` without files follows it.',
    'level-too-high': (level: number) =>
      `Feature level ${level} is active, which earlier releases cannot open. Only a backup from before the upgrade leads back.`,
    'machine-switching': (name: string) => `${name} is switching: retry when it has finished.`,
  },
} satisfies FeatureModel;

export const isRunning = (upgrade: Upgrade | undefined): boolean =>
  upgrade?.status.state === 'preparing' || upgrade?.status.state === 'switching';
