// The content of the setting `git-push-APP`, which cli/deploy/push-record.ts writes.

import { z } from 'zod';
import { validName } from '../importing/compose/translate/names.ts';
import { commitIdSchema } from '../model/commit.ts';
import { definingFilesSchema } from '../model/defining-files.ts';
import type { Setting } from '../model/objects.ts';

const deployedSchema = z.object({
  commit: commitIdSchema,
  ref: z.string().regex(/^refs\/heads\/\w+$/),
  /** It has services or jobs. Once they are all deleted, it is no longer deployed. */
  hasPrograms: z.boolean(),
  /** The files from which it was deployed. Release 0.3.0 does not record them. */
  files: z.array(z.string()).optional(),
  /** A later push was applied, and did not complete. */
  isOverwritten: z.boolean().optional(),
  /** The files of that push. */
  laterFiles: z.array(z.string()).optional(),
});

export type Deployed = z.infer<typeof deployedSchema>;

export const recordSchema = z.strictObject({
  deployed: deployedSchema.optional(),
  /** The files that `-o file` has chosen, until the first push succeeds. */
  firstFiles: z.array(z.string()).optional(),
  lock: z.string().optional(),
});

export type PushRecord = z.infer<typeof recordSchema>;

export const recordNameOf = (app: string): string => validName(`git-push-${app}`);

/** The files for a push of `commit`. The last good commit has its own, even after a failed push has chosen others. */
export const filesAfter = (deployed: Deployed, commit: string): readonly string[] | undefined =>
  commit === deployed.commit ? (deployed.files ?? []) : (deployed.laterFiles ?? deployed.files);

/** Undefined if `setting` records no files, or is not the record of a push. */
export function pushedFiles(setting: Setting | undefined): readonly string[] | undefined {
  try {
    const { deployed, firstFiles } = recordSchema.parse(JSON.parse(setting?.spec.data ?? '{}'));
    return definingFilesSchema.optional().parse(deployed?.laterFiles ?? deployed?.files ?? firstFiles);
  } catch {
    return undefined;
  }
}
