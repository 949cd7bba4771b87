// Settings: named texts that users put and delete, and that services use.
// T1. A setting that a service or job uses cannot be deleted, or changed so that its user could not run.
// T2. A changed text creates, in the same entry, a new revision of every service that uses it, which replaces
//     its replicas.

import type { CommandResult } from '../../../model/command.ts';
import type { Job, Service, Setting } from '../../../model/objects.ts';
import { settingsOf } from '../../../model/services/references.ts';
import type { Overlay } from '../overlay.ts';
import { neededByHook } from './hook-secrets.ts';
import { repeatRevision } from './revision.ts';
import { userIssues } from './uses.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from './validate.ts';

export function putSetting(
  overlay: Overlay,
  command: CommandOf<'setting.put'>,
  owner?: string,
): CommandResult {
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
    if (issues.length > 0) {
      return refused(
        'INVALID',
        `Services use the setting "${name}", and could not run with this one.`,
        issues,
      );
    }
    for (const service of users) repeatRevision(overlay, service); // T2
  }
  return { kind: 'object', created: existing === undefined, object: setting };
}

export function deleteSetting(overlay: Overlay, command: CommandOf<'setting.delete'>): CommandResult {
  const existing = overlay.get('setting', command.name);
  if (existing === undefined) return notFound('Setting', command.name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  const users = [...overlay.servicesUsing(command.name), ...jobsUsing(overlay, command.name)];
  if (users.length > 0)
    return refused(
      'CONFLICT',
      `The setting "${command.name}" is used by ${namesOf(users)}: remove it there first.`,
    ); // T1
  const needed = neededByHook(overlay, existing);
  if (needed !== undefined) return needed;
  overlay.delete(existing);
  return { kind: 'deleted' };
}

const jobsUsing = (overlay: Overlay, setting: string): readonly Job[] =>
  overlay.jobs().filter(({ spec }) => settingsOf(spec).has(setting));

const namedMax = 10;

export function namesOf(users: readonly (Service | Job)[]): string {
  const ofKind = (kind: string): string => {
    const all = users.filter((one) => one.kind === kind);
    const names = all.slice(0, namedMax).map(({ metadata }) => `"${metadata.name}"`);
    const more = all.length - names.length;
    return `the ${kind.toLowerCase()}${all.length === 1 ? '' : 's'} ${names.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
  };
  return [...new Set(users.map(({ kind }) => kind))].map(ofKind).join(', and ');
}
