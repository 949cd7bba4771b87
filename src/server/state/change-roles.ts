// The role that a change of an object needs, whichever command made it. So these rules also hold for manifests, commits and side effects.

import { appNameOf } from '../../model/apps.ts';
import type { ObjectKind } from '../../model/kinds.ts';
import type { Image, ObjectOf, ServiceSpec } from '../../model/objects.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import { containerMounts, covers, inheritanceOf } from '../../model/security/privileges.ts';
import { isReserving } from '../../model/security/secret-uses.ts';
import { namesPushed } from '../../model/services/image-name.ts';
import { settingsOf } from '../../model/services/references.ts';
import { dashboardProtection } from './dashboard-protection.ts';
import { reasonForFiles } from './file-protection.ts';
import { protectionOfKeptFile } from './kept-files.ts';
import { firstOf, type Owner, type Privileges } from './privileged.ts';
import { providerProtection } from './provider-protection.ts';
import type { ObjectRow } from './row.ts';
import { same } from './same.ts';
import { secretUsesOf } from './secret-users.ts';
import type { RowChange } from './view.ts';

interface Change<Row> {
  /** The row after the change, or before it if it was deleted. */
  readonly row: Row;
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

type ChangeRule<Row> = (change: Change<Row>, privileges: Privileges) => Reason | undefined;

/** `admin`: a developer may neither create nor delete it, nor change its spec. A new kind does not compile until it is listed. */
const rules: { readonly [Kind in ObjectKind]: 'developer' | 'admin' | ChangeRule<ObjectOf[Kind]> } = {
  Service: reasonForOwner,
  Job: reasonForOwner,
  Setting: ({ row, before, after }, privileges) =>
    providerProtection(privileges.rows, { before, after }) ??
    reasonForValue(privileges, 'Setting', row.metadata.name) ??
    reasonForPastedFile(privileges, row.metadata.name),
  Secret: ({ row }, privileges) => reasonForValue(privileges, 'Secret', row.metadata.name),
  Image: reasonForImage,
  Channel: ({ row }) => ['directs-peers', row.metadata.name],
  BackupTarget: ({ row }) => ['controls-restic', row.metadata.name],
  // Its spec has the command of a restore test, which runs in its service, and decides which backups stay.
  Volume: ({ row, before, after }, privileges) =>
    before === undefined || after === undefined || same(before.spec, after.spec)
      ? undefined
      : privileges.protectionOfVolumes([row.metadata.name]),
  Route: reasonForHost,
  Certificate: reasonForHost,
  Repository: 'developer',
  Alert: 'developer',
  Silence: 'developer',
  // These follow from changes that are checked.
  Assignment: 'developer',
  Run: 'developer',
  Event: 'developer',
  ModelUsage: 'developer',
  Address: 'admin',
  Backup: 'admin',
  Cluster: 'admin',
  Hub: 'admin',
  Node: 'admin',
  Plugin: 'admin',
  Release: 'admin',
  Token: 'admin',
  Upgrade: 'admin',
};

/** Why `change` needs the role admin. Undefined if a developer may make it. */
export function reasonForChange({ before, after }: RowChange, privileges: Privileges): Reason | undefined {
  const row = after ?? before;
  if (row === undefined) return undefined;
  const rule = rules[row.kind] as 'developer' | 'admin' | ChangeRule<ObjectRow>;
  const change = { row, before, after };
  const reason = typeof rule === 'function' ? rule(change, privileges) : undefined;
  if (reason !== undefined || same(before?.spec, after?.spec)) return reason;
  return rule === 'admin' ? ['admin-object', row.kind, row.metadata.name] : reasonForUses(change, privileges);
}

/** A developer may neither direct a reserved secret, nor end its reservation. */
function reasonForUses(
  { row, before, after }: Change<ObjectRow>,
  privileges: Privileges,
): Reason | undefined {
  const uses = secretUsesOf(after);
  const released = secretUsesOf(before).filter(
    (old) => isReserving(old) && !uses.some((one) => isReserving(one) && one.secret === old.secret),
  );
  // The command of a repository has a finer rule, and the cluster names the key of a certificate.
  const directed = row.kind === 'Repository' || row.kind === 'Certificate' ? [] : uses;
  return firstOf([...released, ...directed], ({ secret }) => privileges.protectionOfSecret(secret));
}

function reasonForHost(change: RowChange, { rows }: Privileges): Reason | undefined {
  if (change.after?.kind === 'Route' && same(change.before?.spec, change.after.spec)) return undefined;
  return dashboardProtection(rows, change) ?? providerProtection(rows, change);
}

function reasonForOwner({ before, after }: Change<Owner>, privileges: Privileges): Reason | undefined {
  if (before !== undefined && after !== undefined && same(askedOf(before), askedOf(after))) return undefined;
  const protection = privileges.protectionOf(before);
  if (protection !== undefined || after === undefined) return protection;
  // An inherited mount that was removed cannot be added again.
  const inherited = (before === undefined ? [] : containerMounts(before.spec)).filter((mount) =>
    inheritanceOf(after.metadata)?.mounts.some((one) => covers(one, mount)),
  );
  const privilege = privileges.ofSpec(after, inherited);
  if (privilege !== undefined) return privileges.needsAdmin(after, privilege);
  return (
    reasonForApp(before, after, privileges) ??
    reasonForUpdates(before, after, privileges) ??
    reasonForFiles(before, after, privileges) ??
    reasonForKeptFiles(after, privileges)
  );
}

/** An automatic update stops the whole app, and may restore its data. */
function reasonForUpdates(
  before: Owner | undefined,
  after: Owner,
  privileges: Privileges,
): Reason | undefined {
  if (after.kind !== 'Service' || after.spec.update?.mode !== 'auto') return undefined;
  if (
    before?.kind === 'Service' &&
    before.spec.image === after.spec.image &&
    same(before.spec.update, after.spec.update)
  )
    return undefined;
  const { rows } = privileges;
  const members = [...rows.all('service'), ...rows.all('job')].filter(
    (one) => appNameOf(one) === appNameOf(after),
  );
  const protection = firstOf(members, (one) => privileges.protectionOf(one));
  return protection && ['may-update-app', after.metadata.name, protection];
}

/** The leader moves and restarts a whole app once a member does not fit its node (src/model/scheduling/app.ts, G4). */
function reasonForApp(before: Owner | undefined, after: Owner, privileges: Privileges): Reason | undefined {
  const { rows } = privileges;
  const { app } = after.spec;
  if (app === undefined) return undefined;
  const arch = rows.get('node', after.status.appNode?.name ?? '')?.status.arch;
  const runsThere = ({ status }: Owner): boolean =>
    arch === undefined || status.pushedImage?.architectures.includes(arch) !== false;
  const staysThere =
    before !== undefined &&
    fitFields.every((field) => same(Reflect.get(before.spec, field), Reflect.get(after.spec, field))) &&
    same(before.status.joinedApps, after.status.joinedApps) &&
    (isStopped(after) || !isStopped(before)) &&
    (runsThere(after) || !runsThere(before));
  const protection = staysThere ? undefined : privileges.protectionOfAppsWith(after);
  return protection && ['may-move-app', after.metadata.name, app, protection];
}

const fitFields: readonly (keyof ServiceSpec)[] = [
  'app',
  'placement',
  'resources',
  'replicas',
  'scale',
  'ports',
  'volumes',
  'mounts',
  'runtime',
  'runtimeVersion',
];

const isStopped = (owner: Owner): boolean => owner.kind === 'Service' && owner.spec.stopped === true;

const askedOf = (owner: Owner): object => [
  owner.spec,
  owner.metadata.labels,
  owner.kind === 'Service' && owner.status.revision,
];

export function reasonForValue(
  privileges: Privileges,
  kind: 'Setting' | 'Secret',
  name: string,
): Reason | undefined {
  const { ofSecret, programs } = privileges.valueUsers;
  const users = kind === 'Secret' ? ofSecret(name) : [];
  const userOf = (its: ObjectKind): string | undefined =>
    users.find((row) => row.kind === its)?.metadata.name;
  const [target, channel] = [userOf('BackupTarget'), userOf('Channel')];
  if (target !== undefined) return ['controls-restic', target];
  if (channel !== undefined) return ['directs-peers', channel];
  return (
    (kind === 'Secret' ? privileges.protectionOfSecret(name) : undefined) ??
    firstOf(programs[kind](name), (owner) => privileges.protectionOf(owner))
  );
}

/** An admin deploys this text with the next edit of the app. */
const reasonForPastedFile = (privileges: Privileges, name: string): Reason | undefined =>
  protectionOfKeptFile(privileges, name);

/** A service could print it. */
const reasonForKeptFiles = ({ spec }: Owner, privileges: Privileges): Reason | undefined =>
  firstOf(settingsOf(spec), (name) => protectionOfKeptFile(privileges, name));

/** Peers do not read Dockerfiles, so every image of an admin may be the base of a privileged build. Without it, the name would mean a registry's. */
function reasonForImage({ row, before }: Change<Image>, privileges: Privileges): Reason | undefined {
  const { rows } = privileges;
  const mayBeBase = before?.spec.variants.some((one) => one.byDeveloper !== true) === true;
  return firstOf([...rows.all('service'), ...rows.all('job')], (owner) => {
    if (namesPushed(owner.spec, row.spec.reference)) return privileges.protectionOf(owner);
    const protection = mayBeBase && owner.spec.dockerfile ? privileges.protectionOf(owner) : undefined;
    return protection && ['may-be-base-image', protection];
  });
}
