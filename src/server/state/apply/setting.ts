// Settings: named texts that users put and delete, and that services use.
// T1. A setting that a service or job uses cannot be deleted, or changed so that its user could not run.
// T2. A changed text creates, in the same entry, a new revision of every service that uses it, which replaces
//     its replicas.

import type { ApplyResult } from '../../../model/command.ts';
import type { Job, Setting } from '../../../model/objects.ts';
import { settingsOf } from '../../../model/services/references.ts';
import type { Overlay } from '../overlay.ts';
import { neededByHook } from './hook-secrets.ts';
import { repeatRevision } from './revision.ts';
import { userIssues } from './uses.ts';
import { type CommandOf, notFound, refused, refusedInUse, unmetPrecondition } from './validate.ts';

export function putSetting(overlay: Overlay, command: CommandOf<'setting.put'>, owner?: string): ApplyResult {
  const { name, data } = command;
  const existing = overlay.get('setting', name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  const setting: Setting = {
    kind: 'Setting',
    metadata: existing?.metadata ?? overlay.metadata({ name, labels: {}, owner }),
    spec: { data },
    status: {},
  };
  overlay.put('setting', setting);
  if (existing?.spec.data !== data) {
    const users = overlay.servicesUsing(name);
    const jobs = jobsUsing(overlay, name);
    const issues = users.length + jobs.length === 0 ? [] : userIssues(overlay, [...users, ...jobs]); // T1
    if (issues.length > 0) return refused('INVALID', ['value-unusable', 'Setting', name], issues);
    for (const service of users) repeatRevision(overlay, service); // T2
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
  return { kind: 'deleted' };
}

const jobsUsing = (overlay: Overlay, setting: string): readonly Job[] =>
  overlay.jobs().filter(({ spec }) => settingsOf(spec).has(setting));
