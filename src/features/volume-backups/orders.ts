// Derives each node's backup orders from the tasks and operations of volumes. The orders include the secrets
// of a target, so a node has those only while it has work there.
//
// An order omits `keep`, and so removes no backup, while a restore, a test or a check reads the repository. They take no lock.

import type { Volume } from '../../model/objects.ts';
import { mountsVolume } from '../../model/services/volumes.ts';
import { wasFilled } from '../../model/volumes/backups.ts';
import { openLossOf } from '../../model/volumes/losses.ts';
import type { VolumeTask } from '../../model/volumes/status-schema.ts';
import type { Assigned, DeliveredSecret } from '../../protocol/agent/agent.ts';
import type { BackupOrder, BackupOrders, TestOrder } from '../../protocol/agent/backup-orders.ts';
import { type Deliver, secretDelivery } from '../../server/dispatcher/secrets.ts';
import { sealedFor } from '../../server/security/own-secret.ts';
import type { View } from '../../server/state/view.ts';
import { groupIn } from '../volumes/control/groups.ts';
import { backupLimits } from './limits.ts';
import { sealedRepository } from './repositories.ts';
import type { BackupTargets } from './targets.ts';
import {
  trialDeadline,
  obstacleInTrust,
  replicaOf,
  testedServices,
  describeTrial,
  volumesOfServices,
} from './tested.ts';

export interface BackupFacts {
  readonly view: View;
  readonly deliver: Deliver;
  readonly targets: Pick<BackupTargets, 'isChecked' | 'reach'>;
}

const defaultKeep = { daily: 7, weekly: 4, monthly: 6 };
const sealedMax = 1_000;

/** The backups, tests and restores that `node` must run. Undefined if there are none. */
export function backupOrdersFor(facts: BackupFacts, node: string): BackupOrders | undefined {
  const orders: BackupOrders = { backups: [], tests: [], repositories: {} };
  for (const volume of facts.view.table('volume').values()) {
    const { tasks = [], operation } = volume.status;
    for (const task of tasks) {
      if (task.node !== node) continue;
      const backup = task.isPlaced === true ? buildBackupOrder(facts, volume, task) : undefined;
      const isNewTest = task.kind === 'test' && orders.tests.every(({ id }) => id !== task.id);
      const test = isNewTest ? buildTestOrder(facts, volume, task) : undefined;
      if (typeof backup === 'object') orders.backups.push(backup);
      if (typeof test === 'object') orders.tests.push(test);
    }
    if (operation?.to !== node || operation.source?.kind !== 'backup') continue;
    const repository = sealedRepository(facts, { ...operation.source, node });
    if (repository !== undefined) orders.repositories[volume.metadata.uid] = repository;
  }
  return Object.values(orders).some((part) => Object.keys(part).length > 0) ? orders : undefined;
}

/** The order for a backup task, or a string that says why it cannot run. */
export function buildBackupOrder(
  facts: BackupFacts,
  volume: Volume,
  { id, node, since, isScheduled }: VolumeTask,
): BackupOrder | string {
  const { metadata, spec, status } = volume;
  const { name, uid } = metadata;
  if (spec.backup === undefined) return 'its manifest has no `backup`';
  const repository = sealedRepository(facts, { node, target: spec.backup.to, volume: name });
  if (repository === undefined) return secretsProblem(spec.backup.to, node);
  const { keep = defaultKeep } = spec.backup;
  const group = groupIn(facts.view, volume).volumes;
  const losses = group
    .flatMap((one) => one.status.losses ?? [])
    .map(({ time, snapshot }) => ({ time, snapshot }));
  const lossTime = openLossOf(status)?.time;
  const mayRemove = !isBeingRead(facts.view, name) && !facts.targets.isChecked(repository.location);
  const groupedWith = group
    .filter((one) => one.metadata.name !== name && one.spec.backup !== undefined)
    .map((one) => one.metadata.name);
  return {
    id,
    volume: { name, uid },
    repository,
    reason: isScheduled === true ? 'scheduled' : 'manual',
    ...(groupedWith.length > 0 && { groupedWith }),
    ...(losses.length > 0 && { losses, lossTime }),
    ...(mayRemove &&
      keep !== 'off' && {
        keep: { daily: keep.daily ?? 0, weekly: keep.weekly ?? 0, monthly: keep.monthly ?? 0 },
      }),
    isOnOwner: node === status.node,
    expectedBytes: activeCollapse(volume, since)?.fromBytes ?? status.backup?.sizeBytes ?? 0,
    isYoung: !wasFilled(status) && Date.parse(since) - Date.parse(metadata.createdAt) < backupLimits.youngMs,
  };
}

/** The sharp drop in the size of the volume's backups that still counts at `time`, if any. */
export function activeCollapse(
  { status }: Volume,
  time: string,
): NonNullable<Volume['status']['backup']>['collapse'] {
  const collapse = status.backup?.collapse;
  return collapse !== undefined && Date.parse(time) - Date.parse(collapse.time) < backupLimits.collapseMs
    ? collapse
    : undefined;
}

/** Whether a restore or a test reads the repository, so that no backup may be removed. */
function isBeingRead(view: View, name: string): boolean {
  return [...view.table('volume').values()].some((volume) => {
    const { operation, tasks = [] } = volume.status;
    if (operation?.source?.kind === 'backup' && operation.source.volume === name) return true;
    const test = tasks.find(({ kind }) => kind === 'test');
    return test !== undefined && testedServices(view, volume).some(({ spec }) => mountsVolume(spec, name));
  });
}

/** The order for a restore test, or a string that says why it cannot run. */
export function buildTestOrder(
  facts: BackupFacts,
  volume: Volume,
  { id, node }: VolumeTask,
): TestOrder | string {
  const { view, deliver } = facts;
  const { name, uid } = volume.metadata;
  const { backup } = volume.spec;
  if (backup === undefined) return 'its manifest has no `backup`';
  if (volume.status.backup?.target !== backup.to)
    return `it has no backup yet: run \`orion volume backup ${name}\``;
  const services = testedServices(view, volume);
  const service = services.find(({ spec }) => mountsVolume(spec, name));
  if (service === undefined) return 'no service mounts it, so there is nothing to start';
  const isApp = services.length > 1;
  if (services.length > backupLimits.testedServicesMax)
    return `its app has more than ${backupLimits.testedServicesMax} services`;
  const obstacle = isApp ? obstacleInTrust(view, services, node) : undefined;
  if (obstacle !== undefined) return obstacle;
  const sources: TestOrder['sources'] = [];
  for (const { metadata, status } of volumesOfServices(view, services)) {
    const last = status.backup;
    if (last === undefined) continue;
    const repository = sealedRepository(facts, { node, target: last.target, volume: metadata.name });
    if (repository === undefined) return secretsProblem(last.target, node);
    sources.push({ name: metadata.name, repository, snapshot: last.snapshot });
  }
  const withSecrets = (replica: Assigned): Assigned => secretDelivery(deliver)(node, replica);
  const order = { id, volume: { name, uid }, service: withSecrets(replicaOf(view, service, node)), sources };
  const command = backup.test?.command;
  if (!isApp) return { ...order, ...trialDeadline(service), ...(command !== undefined && { command }) };
  const app = describeTrial(view, services, node).map((one) =>
    Object.assign(one, { service: withSecrets(one.service) }),
  );
  return { ...order, app };
}

const secretsProblem = (target: string, node: string): string =>
  `the backup target "${target}" is missing, or its secrets cannot be sent to ${node}: apply it, or set them again`;

/**
 * Caches sealed secrets. Sealing gives another ciphertext each time, and orders are sent again whenever their
 * text changes.
 */
export function stableDelivery(view: Pick<View, 'security'>, deliver: Deliver): Deliver {
  const sealed = new Map<string, DeliveredSecret>();
  return (node, use) => {
    const key = `${view.security.credential('agent', node)?.box} ${use.secret} ${sealedFor(view, use)?.version}`;
    const secret = sealed.get(key) ?? deliver(node, use);
    if (sealed.size >= sealedMax) sealed.clear();
    if (secret !== undefined) sealed.set(key, secret);
    return secret;
  };
}
