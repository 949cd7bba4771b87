// Settings: named texts that users put and delete, and that services use.
// T1. A setting that a service or job uses cannot be deleted, or changed so that its user could not run.
// T2. A changed text creates, in the same entry, a new revision of every service that uses it, which replaces
//     its replicas. So does a text that differs from the one that a service has kept, and an imported text
//     waits for the service's manifest.

import type { ApplyResult } from '../../../model/command.ts';
import { isolationSetting } from '../../../model/network/segments.ts';
import type { Job, Setting } from '../../../model/objects.ts';
import { keptSetting } from '../../../model/services/kept-values.ts';
import { settingsOf } from '../../../model/services/references.ts';
import type { Overlay } from '../overlay.ts';
import { neededByHook } from './hook-secrets.ts';
import { followIsolationSetting } from './isolation.ts';
import { awaitsApply, type Import, keepSettings } from './kept-values.ts';
import { currentOf, rollOutValue } from './revision.ts';
import { userIssues } from './uses.ts';
import { type CommandOf, notFound, refused, refusedInUse, unmetPrecondition } from './validate.ts';

export function putSetting(overlay: Overlay, command: CommandOf<'setting.put'>, from?: Import): ApplyResult {
  const { name, data, staged } = command;
  const existing = overlay.get('setting', name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  const setting: Setting = {
    kind: 'Setting',
    metadata: existing?.metadata ?? overlay.metadata({ name, labels: {}, owner: from?.owner }),
    spec: { data },
    status: {},
  };
  overlay.put('setting', setting);
  const refusal = name === isolationSetting ? followIsolationSetting(overlay) : undefined;
  if (refusal !== undefined) return refusal;
  const users = overlay.servicesUsing(name);
  if (existing?.spec.data !== data) {
    const jobs = jobsUsing(overlay, name);
    const issues = users.length + jobs.length === 0 ? [] : userIssues(overlay, [...users, ...jobs]); // T1
    if (issues.length > 0) return refused('INVALID', ['value-unusable', 'Setting', name], issues);
  }
  // T2
  for (const service of users) {
    const kept = currentOf(overlay, service)?.kept;
    if ((keptSetting(kept, name) ?? existing?.spec.data) === data) continue;
    if (awaitsApply(service, staged, from)) keepSettings(overlay, service.metadata.name);
    else rollOutValue(overlay, service, 'settings', name);
  }
  return { kind: 'object', created: existing === undefined, object: setting };
}

export function deleteSetting(overlay: Overlay, command: CommandOf<'setting.delete'>): ApplyResult {
  const existing = overlay.get('setting', command.name);
  if (existing === undefined) return notFound('Setting', command.name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  const users = [...overlay.servicesUsing(command.name), ...jobsUsing(overlay, command.name)];
  const refusal = refusedInUse(existing, users) ?? neededByHook(overlay, existing); // T1
  if (refusal !== undefined) return refusal;
  overlay.delete(existing);
  return (
    (command.name === isolationSetting ? followIsolationSetting(overlay) : undefined) ?? { kind: 'deleted' }
  );
}

const jobsUsing = (overlay: Overlay, setting: string): readonly Job[] =>
  overlay.jobs().filter(({ spec }) => settingsOf(spec).has(setting));
