// Denies the role `developer` access to privileged services and jobs (src/model/security/privileges.ts), in a
// secure cluster from level 3 on.
// The check is in apply because the state may change between a check in the API and the entry. It examines
// what a command changed rather than its kind, so that it covers every way to write.

import { channelUsing } from '../../model/channels.ts';
import type { CommandBody, CommandResult } from '../../model/command.ts';
import { jobNameOf, serviceNameOf } from '../../model/jobs/jobs.ts';
import type { Job, Service } from '../../model/objects.ts';
import {
  containerMounts,
  covers,
  inheritanceOf,
  isAdminSetting,
  mountsSetting,
  permittedDirectories,
  privilegeOf,
  type Program,
} from '../../model/security/privileges.ts';
import { secretsOf } from '../../model/security/secret-references.ts';
import { joinedServicesOf } from '../../model/services/container-options.ts';
import { namesPushed } from '../../model/services/image-name.ts';
import { settingsOf } from '../../model/services/references.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { adminUserOf, secretProtection, targetUsing } from './admin-secrets.ts';
import { featureNeedsAdmin } from './apply/registry.ts';
import { refused } from './apply/validate.ts';
import { dashboardProtection } from './dashboard-protection.ts';
import { same } from './same.ts';
import type { RowChange, View } from './view.ts';

type Owner = Service | Job;

const isEnforced = (view: View): boolean => view.level >= 3 && view.security.cluster?.mode === 'locked';

const ownersIn = (view: View): readonly Owner[] => [...view.services.values(), ...view.table('job').values()];

/** Refuses a developer's command if it, or the `changes` that it would make to `view`, needs `admin`. */
export function refusalForDeveloper(
  view: View,
  command: CommandBody,
  changes: readonly RowChange[],
): CommandResult | undefined {
  if (!isEnforced(view)) return undefined;
  const reasons = [
    reasonForCommand(view, command),
    featureNeedsAdmin(view, command),
    ...changes.map((change) => reasonForChange(view, change) ?? dashboardProtection(view, change)),
  ];
  const reason = reasons.find((one) => one !== undefined);
  return reason === undefined ? undefined : refused('FORBIDDEN', reason);
}

/** Refuses, for every role, to give privileges to a developer's image: it may have been pushed under the name of a trusted one. */
export function refusalForImages(
  view: View,
  command: CommandBody,
  changes: readonly RowChange[],
): CommandResult | undefined {
  // A revert returns to what was accepted before, and a refusal would leave the rollout stuck.
  if (!isEnforced(view) || command.kind === 'rollout.revert') return undefined;
  for (const { before, after } of changes) {
    if (!isOwner(after) || after.status.pushedImage?.byDeveloper !== true) continue;
    if (isOwner(before) && same(programOf(before), programOf(after))) continue;
    const owners = [...ownersIn(view), ...changes.map((change) => change.after).filter(isOwner)];
    const inherited = inheritanceOf(after.metadata)?.mounts ?? [];
    const privilege =
      privilegeOf(after.spec, { directories: directoriesIn(view), inherited }) ??
      joinedPrivilegeOf(view, after, [after.spec], owners) ??
      volumePrivilegeOf(view, [after.spec], owners) ??
      secretPrivilegeOf(view, after);
    if (privilege === undefined) continue;
    const message = `The ${after.kind.toLowerCase()} "${after.metadata.name}" ${privilege}, but a developer pushed its image ${after.spec.image}. Push it as admin, or delete it to use a registry.`;
    return refused('CONFLICT', message);
  }
  return undefined;
}

const programOf = ({ kind, spec, status }: Owner): unknown => (kind === 'Job' ? spec : status.revision);

const isOwner = (row: RowChange['after']): row is Owner => row?.kind === 'Service' || row?.kind === 'Job';

/** Why a developer may neither change `owner` nor run commands in it. Undefined if they may. */
export function protectionOf(view: View, owner: Owner | undefined): string | undefined {
  if (owner === undefined || !isEnforced(view)) return undefined;
  const privilege =
    ownPrivilegeOf(view, owner) ??
    joinedPrivilegeOf(view, owner, programsOf(view, owner)) ??
    volumePrivilegeOf(view, programsOf(view, owner)) ??
    secretPrivilegeOf(view, owner);
  return privilege && needsAdmin(owner, privilege);
}

function ownPrivilegeOf(view: View, owner: Owner): string | undefined {
  const inherited = inheritanceOf(owner.metadata)?.mounts ?? [];
  return programsOf(view, owner)
    .map((program) => privilegeOf(program, { directories: directoriesIn(view), inherited }))
    .find((one) => one !== undefined);
}

/**
 * Containers that share a namespace reach each other's processes, memory or loopback, whichever joined the other. So each has the
 * privileges of all that are connected to it.
 */
function joinedPrivilegeOf(
  view: View,
  owner: Owner,
  programs: readonly Program[],
  owners?: readonly Owner[],
): string | undefined {
  const apps = new Set(programs.flatMap(({ app }) => app ?? []));
  if (apps.size === 0) return undefined;
  const memberOf = (
    one: Owner,
    its: readonly Program[],
  ): { owner: Owner; name: string; joins: readonly string[] } => ({
    owner: one,
    name: one.kind === 'Job' ? serviceNameOf(one.metadata.name) : one.metadata.name,
    joins: its.flatMap(joinedServicesOf),
  });
  const own = memberOf(owner, programs);
  const others = (owners ?? ownersIn(view))
    .filter(({ spec }) => apps.has(spec.app ?? ''))
    .map((one) => memberOf(one, programsOf(view, one)))
    .filter(({ name }) => name !== own.name);
  const reached = new Set([own]);
  for (const member of reached) {
    const privilege = member === own ? undefined : ownPrivilegeOf(view, member.owner);
    if (privilege !== undefined) return `shares a namespace with "${member.name}" that ${privilege}`;
    for (const other of others)
      if (member.joins.includes(other.name) || other.joins.includes(member.name)) reached.add(other);
  }
  return undefined;
}

/** A privileged container may run what it finds in its volumes, and its sockets there work in a read-only mount, too. */
function volumePrivilegeOf(
  view: View,
  programs: readonly Program[],
  owners?: readonly Owner[],
): string | undefined {
  const names = new Set(programs.flatMap(volumeNamesOf));
  if (names.size === 0) return undefined;
  for (const owner of owners ?? ownersIn(view)) {
    const its = programsOf(view, owner);
    const shared = its.flatMap(volumeNamesOf).find((name) => names.has(name));
    const privilege = shared && (ownPrivilegeOf(view, owner) ?? joinedPrivilegeOf(view, owner, its, owners));
    if (privilege !== undefined)
      return `shares the volume "${shared}" with "${owner.metadata.name}" that ${privilege}`;
  }
  return undefined;
}

function secretPrivilegeOf(view: View, { spec }: Owner): string | undefined {
  const user = [...secretsOf(spec)]
    .map((secret) => adminUserOf(view, secret))
    .find((one) => one !== undefined);
  return user && `uses a secret of ${user}`;
}

/** `name`: a service name or `job/NAME`. */
function ownerNamed(view: View, name: string): Owner | undefined {
  const job = jobNameOf(name);
  return job === undefined ? view.services.get(name) : view.table('job').get(job);
}

function programsOf(view: View, { kind, metadata, spec }: Owner): readonly Program[] {
  // Hooks and `exec` reach replicas of older revisions, and a failed rollout reverts to the last complete
  // one.
  const replicas = view.assignmentsOfService(kind === 'Job' ? serviceNameOf(metadata.name) : metadata.name);
  const fallback =
    kind === 'Job'
      ? undefined
      : view.revisionsOf(metadata.name).findLast(({ result }) => result === 'complete');
  return [spec, fallback?.spec ?? spec, ...replicas.map((one) => one.spec.workload)];
}

export const protectionOfVolumes = (view: View, names: readonly string[]): string | undefined =>
  names
    .flatMap((name) => view.table('volume').get(name)?.status.usedBy ?? [])
    .map((user) => protectionOf(view, ownerNamed(view, user)))
    .find((one) => one !== undefined);

/** For commands that act on an object without changing its spec. */
function reasonForCommand(view: View, command: CommandBody): string | undefined {
  if (command.kind === 'job.run') {
    const hasOverrides = Object.keys(command.env ?? {}).length + (command.args?.length ?? 0) > 0;
    return hasOverrides ? protectionOf(view, view.table('job').get(command.name)) : undefined;
  }
  if (command.kind === 'volume.failover' || command.kind === 'volume.accept') {
    const emptied = command.kind === 'volume.failover' ? (command.emptied ?? []) : [];
    const names = [...command.volumes, ...emptied].map(({ name }) => name);
    return protectionOfVolumes(view, names);
  }
  // The client chooses the version, so new content need not change the object.
  if (command.kind === 'secret.put') return reasonForValue(view, 'Secret', command.sealed.name);
  if (!('name' in command)) return undefined;
  if (command.kind === 'volume.begin') {
    const names = [command.name, ...(command.operation === 'move' ? [] : Object.keys(command.sources))];
    return protectionOfVolumes(view, names);
  }
  if (command.kind === 'volume.startTask' || command.kind === 'volume.verify')
    return protectionOfVolumes(view, [command.name]);
  if (command.kind.startsWith('service.')) {
    const { app } = ownerNamed(view, command.name)?.spec ?? {};
    const actsOnApp =
      app !== undefined && (command.kind === 'service.unbind' || command.kind === 'service.move');
    const names = actsOnApp ? view.membersOf(app).map(({ metadata }) => metadata.name) : [command.name];
    return names.map((name) => protectionOf(view, ownerNamed(view, name))).find((one) => one !== undefined);
  }
  const isReserved =
    command.kind.startsWith('setting.') && isAdminSetting(command.name, view.settings.get(command.name));
  return isReserved
    ? `The setting "${command.name}" configures the cluster. This needs the role admin.`
    : undefined;
}

function reasonForChange(view: View, { before, after }: RowChange): string | undefined {
  const row = after ?? before;
  if (row?.kind === 'Image') return reasonForImage(view, row.spec.reference);
  if (row?.kind === 'Channel') return directsPeers(row.metadata.name);
  if (row?.kind === 'BackupTarget') return controlsRestic(row.metadata.name);
  if (row?.kind === 'Setting' || row?.kind === 'Secret')
    return reasonForValue(view, row.kind, row.metadata.name);
  // Its spec has the command of a restore test, which runs in its service, and decides which backups stay.
  if (before?.kind === 'Volume' && after?.kind === 'Volume' && !same(before.spec, after.spec))
    return protectionOfVolumes(view, [after.metadata.name]);
  if (row?.kind !== 'Service' && row?.kind !== 'Job') return undefined;
  const [old, next] = [before, after] as readonly (Owner | undefined)[];
  if (old !== undefined && next !== undefined && same(askedOf(old), askedOf(next))) return undefined;
  return protectionOf(view, old) ?? (next && reasonForSpec(view, next, old));
}

/** Services that use it get a new revision, so they are among the changes. */
function reasonForValue(view: View, kind: 'Setting' | 'Secret', name: string): string | undefined {
  const target = kind === 'Secret' ? targetUsing(view, name) : undefined;
  if (target !== undefined) return controlsRestic(target);
  const channel = kind === 'Secret' ? channelUsing(view.table('channel').values(), name) : undefined;
  if (channel !== undefined) return directsPeers(channel);
  const reason = kind === 'Secret' ? secretProtection(view, name) : undefined;
  if (reason !== undefined) return reason;
  const users = [...view.table('job').values()].filter((job) => uses(job, kind, name));
  return users.map((job) => protectionOf(view, job)).find((one) => one !== undefined);
}

const reasonForImage = (view: View, reference: string | undefined): string | undefined =>
  ownersIn(view)
    .filter(({ spec }) => namesPushed(spec, reference))
    .map((owner) => protectionOf(view, owner))
    .find((one) => one !== undefined);

const controlsRestic = (target: string): string =>
  `The backup target "${target}" and its secrets control restic, which runs as root. This needs the role admin.`;

const directsPeers = (channel: string): string =>
  `The channel "${channel}" and its secrets decide where peers send alerts and secrets. This needs the role admin.`;

const askedOf = (owner: Owner): object => [
  owner.spec,
  owner.metadata.labels,
  owner.kind === 'Service' && owner.status.revision,
];

/** An inherited mount that was removed cannot be added again. */
function reasonForSpec(view: View, next: Owner, old: Owner | undefined): string | undefined {
  const held = old === undefined ? [] : containerMounts(old.spec);
  const inherited = held.filter((mount) =>
    inheritanceOf(next.metadata)?.mounts.some((one) => covers(one, mount)),
  );
  const privilege =
    privilegeOf(next.spec, { directories: directoriesIn(view), inherited }) ??
    joinedPrivilegeOf(view, next, [next.spec]) ??
    volumePrivilegeOf(view, [next.spec]) ??
    secretPrivilegeOf(view, next);
  return privilege && needsAdmin(next, privilege);
}

const uses = ({ spec }: Job, kind: string, name: string): boolean =>
  (kind === 'Setting' ? settingsOf(spec) : secretsOf(spec)).has(name) ||
  (spec.triggers ?? []).some(({ secret }) => secret === name);

const directoriesIn = (view: View): readonly string[] =>
  permittedDirectories(view.settings.get(mountsSetting)?.spec.data);

const mountsHint = ` Developers may mount from /srv, /mnt, /media and the directories in the setting ${mountsSetting}.`;

const needsAdmin = ({ kind, metadata }: Owner, privilege: string): string =>
  `The ${kind.toLowerCase()} "${metadata.name}" ${privilege}, which can lead to root on its node. This needs the role admin.${privilege.startsWith('mounts ') ? mountsHint : ''}`;
