// Tests the backup targets that an apply has saved.

import type { Writable } from 'node:stream';
import type { OrionClient } from '../../../client/index.ts';
import { messageOf } from '../../../lib/errors.ts';
import type { ApplyResponse } from '../../../protocol/api/api.ts';

/** `response` with a warning for each problem. The manifests are already applied, so it never rejects. */
export async function withTargetTests(
  client: OrionClient,
  response: ApplyResponse,
  stderr: Writable,
): Promise<ApplyResponse> {
  const problemsOf = async (name: string): Promise<readonly string[]> => {
    stderr.write(`testing backuptarget/${name}\n`);
    const { nodes, problems } = await client.testTarget(name);
    if (problems.length === 0) stderr.write(`backuptarget/${name} works on ${nodes.join(', ')}\n`);
    return problems;
  };
  const warnings: string[] = [];
  for (const { kind, name, action } of response.changes) {
    if (kind !== 'BackupTarget' || action === 'unchanged') continue;
    for (const problem of await problemsOf(name).catch((error: unknown) => [messageOf(error)]))
      warnings.push(`backuptarget/${name} is saved, but fails \`orion target test ${name}\`: ${problem}`);
  }
  return warnings.length === 0
    ? response
    : { ...response, warnings: [...(response.warnings ?? []), ...warnings] };
}
