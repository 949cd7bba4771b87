// Plugins: the leader records the state of each one, and how far it has received events.

import type { ApplyResult } from '../../model/command.ts';
import type { Plugin } from '../../model/objects.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, notFound, stale, unmetPrecondition } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { PluginCommand } from './schema.ts';

export const pluginState = {
  appliers: {
    'plugin.report': reportPlugin,
    'plugin.delete': deletePlugin,
  },
  roles: { 'plugin.delete': 'admin' },
} satisfies FeatureState<PluginCommand>;

function reportPlugin(overlay: Overlay, command: CommandOf<'plugin.report'>): ApplyResult {
  const { name, uid, spec, status } = command;
  const existing = overlay.get('plugin', name);
  if (existing?.metadata.uid !== uid) return stale(`plugin ${name} was created or deleted meanwhile`);
  const metadata = existing?.metadata ?? overlay.metadata({ name, labels: {} });
  const plugin: Plugin = { kind: 'Plugin', metadata, spec, status };
  overlay.put('plugin', plugin);
  if (status.state !== (existing?.status.state ?? 'running')) recordState(overlay, plugin);
  return { kind: 'done' };
}

const reasons = { running: 'PluginRecovered', failing: 'PluginFailing', missing: 'PluginMissing' } as const;

function recordState(overlay: Overlay, { kind, metadata: { name, uid }, status }: Plugin): void {
  recordEvent(overlay, {
    regarding: { kind, name, uid },
    type: status.state === 'running' ? 'Normal' : 'Warning',
    reason: reasons[status.state],
    message: status.message ?? 'it runs again',
    source: 'peer',
  });
}

function deletePlugin(overlay: Overlay, command: CommandOf<'plugin.delete'>): ApplyResult {
  const existing = overlay.get('plugin', command.name);
  if (existing === undefined) return notFound('Plugin', command.name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  overlay.delete(existing);
  return { kind: 'deleted' };
}
