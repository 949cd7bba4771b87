// Records the usage of models, and the named files of a node, which the scheduler and users read.

import type { ApplyResult } from '../../model/command.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { recordUsage } from './apply-usage.ts';
import type { LlmCommand } from './schema.ts';

export const llmState = {
  appliers: { 'model.usage': recordUsage, 'node.files': recordFiles },
} satisfies FeatureState<LlmCommand>;

function recordFiles(overlay: Overlay, { node: name, files }: CommandOf<'node.files'>): ApplyResult {
  const node = overlay.get('node', name);
  if (node === undefined) return stale(`node "${name}" is gone`);
  const { files: _files, ...status } = node.status;
  overlay.put('node', { ...node, status: { ...status, ...(files.length > 0 && { files: [...files] }) } });
  return { kind: 'done' };
}
