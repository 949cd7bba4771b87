// Asks a cluster whether it needs a new recovery sheet.

import type { OrionClient } from '../../../client/client.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { sheetCommand, type SheetProblem, sheetProblem } from '../../../model/volumes/recovery-sheet.ts';
import { type Finding, warning } from '../finding.ts';

/** Undefined also if the cluster cannot tell, or cannot print one. Any peer responds, even without a leader. */
export async function askSheetProblem(client: OrionClient): Promise<SheetProblem | undefined> {
  const stale = { consistency: 'stale' } as const;
  try {
    const { items: targets } = await client.listAll('backuptargets', stale);
    if (targets.length === 0) return undefined;
    const [{ clusterId }, secrets] = await Promise.all([client.cluster(), client.listAll('secrets', stale)]);
    if (clusterId === null) return undefined;
    return sheetProblem({ clusterId, targets, secrets: secrets.items });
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
