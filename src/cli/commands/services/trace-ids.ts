// Finds the trace ids of the rollouts that a command has started.

import type { OrionClient } from '../../../client/index.ts';
import type { otelSetting } from '../../../model/otel-options.ts';
import type { ApplyResponse } from '../../../protocol/api/api.ts';
import { objectName } from '../../kinds.ts';

export const changedServices = ({ changes }: ApplyResponse): readonly string[] =>
  changes
    .filter(({ kind, action }) => kind === 'Service' && ['created', 'updated'].includes(action))
    .map(({ name }) => name);

/** One line for each service whose current revision is traced. Never rejects, because the command itself has succeeded. */
export async function traceLines(client: OrionClient, names: readonly string[]): Promise<readonly string[]> {
  const lines: string[] = [];
  try {
    if (names.length === 0) return lines;
    const setting = await client.get('settings', 'orion-otel' satisfies typeof otelSetting);
    // The parser would slow the start of every command that deploys.
    const { deploymentTraceId, otelOptionsOf } = await import('../../../model/otel-options.ts');
    if ((otelOptionsOf(setting)?.traces ?? false) === false) return lines;
    for (const name of names) {
      const { metadata, status } = await client.get('services', name);
      const current = (await client.revisions(name)).items.find(
        ({ revision }) => revision === status.revision,
      );
      if (current === undefined || current.time < setting.metadata.createdAt) continue;
      const { revision } = current;
      lines.push(
        `${objectName('service', name)} revision ${revision}: trace ${deploymentTraceId(metadata.uid, revision)}`,
      );
    }
  } catch {
    // Usually the setting does not exist.
  }
  return lines;
}
