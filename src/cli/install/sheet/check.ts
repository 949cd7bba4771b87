// Asks a cluster whether it needs a new recovery sheet.

import type { OrionClient } from '../../../client/client.ts';
import { isOrionError } from '../../../lib/errors.ts';
import type { SheetProblem } from '../../../model/volumes/recovery-sheet.ts';
import { sheetCommand, sheetProblemAt } from '../../../model/volumes/targets.ts';
import { type Finding, warning } from '../finding.ts';

/** Undefined also if the cluster cannot tell. Any peer responds, even without a leader. */
export async function askSheetProblem(client: OrionClient): Promise<SheetProblem | undefined> {
  try {
    return sheetProblemAt((await client.listAll('backuptargets', { consistency: 'stale' })).items);
  } catch (error) {
    if (isOrionError(error)) return undefined;
    throw error;
  }
}

/** For `orion doctor`. */
export async function examineSheet(client: OrionClient): Promise<readonly Finding[]> {
  const problem = await askSheetProblem(client);
  return problem === undefined
    ? []
    : [{ check: 'sheet', ...warning(problem.message, `run \`${sheetCommand}\``) }];
}
