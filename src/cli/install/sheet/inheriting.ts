// Lets one new machine take the place of all lost ones. Each step can be repeated.

import { mkdirSync, statSync } from 'node:fs';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, messageOf } from '../../../lib/errors.ts';
import type { AppMember } from '../../../model/apps.ts';
import type { BackupTarget, Node } from '../../../model/objects.ts';
import { type LabelTerm, parseLabelSelector } from '../../../model/scheduling/label-selector.ts';
import { isWitness } from '../../../model/scheduling/witness.ts';
import { attachments, isNeighbour } from '../../../platform/discovery/machine-addresses.ts';
import type { SheetTarget } from '../../../platform/recovery-sheet/sheet.ts';
import { restoredReason } from '../../../protocol/recovery.ts';
import { isTargetAt, type Target } from '../state-repository.ts';

export interface Heir {
  readonly client: OrionClient;
  /** The name of this machine. */
  readonly node: string;
  /** For restic. */
  readonly env: Target['env'];
  readonly say: (text: string) => void;
}

/** It has not been heard since the restore. */
const isLost = ({ status }: Node): boolean =>
  status.conditions.some(({ reason }) => reason === restoredReason);

/** The lost nodes go last, because the other steps read their rows. */
export async function replaceLostNodes(heir: Heir): Promise<void> {
  const { client, node, say } = heir;
  const { items: nodes } = await client.listAll('nodes');
  const members = [...(await client.listAll('services')).items, ...(await client.listAll('jobs')).items];
  const own = await client.get('nodes', node);
  // Under the name of a lost machine, it has that machine's row.
  if (isWitness(own)) await client.witness(node, false);
  if (own.spec.schedulable === false) await client.uncordon(node);
  const labels = labelsToInherit(own, nodes.filter(isLost), members);
  if (Object.keys(labels).length > 0) await client.label(node, labels);
  for (const pair of Object.entries(labels)) say(`${node} has the label ${pair.join('=')} of a lost machine`);
  await inheritDisks(heir, own, nodes);
  await fitAddress(heir);
  for (const member of members) await rebind(heir, member);
  for (const { metadata } of nodes.filter(isLost)) {
    await client.delete('nodes', metadata.name, { force: true });
    say(`gave up the lost machine ${metadata.name}`);
  }
}

/** Those that a placement asks for, unless another placement would then exclude the node. */
export function labelsToInherit(
  own: Node,
  lost: readonly Node[],
  members: readonly AppMember[],
): Readonly<Record<string, string>> {
  const terms = members.flatMap(({ spec: { placement } }): readonly Pick<LabelTerm, 'matches'>[] => [
    ...Object.entries(placement.labels).map(([key, value]) => ({
      matches: (labels: Readonly<Record<string, string>>) => labels[key] === value,
    })),
    ...(placement.where === undefined ? [] : parseLabelSelector(placement.where, 'where')),
  ]);
  const inherited: Record<string, string> = {};
  for (const [key, value] of lost.flatMap(({ metadata }) => Object.entries(metadata.labels))) {
    const before = { ...own.metadata.labels, ...inherited };
    const changed = terms.filter(({ matches }) => matches(before) !== matches({ ...before, [key]: value }));
    const helps = changed.length > 0 && changed.every(({ matches }) => !matches(before));
    if (helps && !Object.hasOwn(before, key)) inherited[key] = value;
  }
  return inherited;
}

/** A named disk gets its old path, whatever is mounted there. A failure shows later, as a volume that is not restored. */
async function inheritDisks({ client, node, say }: Heir, own: Node, nodes: readonly Node[]): Promise<void> {
  const disks = [own, ...nodes].flatMap(({ spec }) => spec.disks ?? []);
  const used = new Set((await client.listAll('volumes')).items.map(({ spec }) => spec.disk));
  for (const { name, path } of disks) {
    if (!used.delete(name)) continue;
    try {
      mkdirSync(path, { recursive: true });
      await client.addDisk(node, name, path);
      say(`the disk ${name} is now the directory ${path} of this machine`);
      if (statSync(path).dev === statSync('/').dev)
        say(`warning: no disk is mounted at ${path}, so its volumes are restored to the system disk`);
    } catch (error) {
      say(`warning: the disk ${name} cannot be at ${path}: ${messageOf(error)}`);
    }
  }
}

async function fitAddress({ client, say }: Heir): Promise<void> {
  const shared = (await client.listAll('addresses')).items.find(({ spec }) => spec.node === undefined);
  if (shared === undefined) return;
  const { address, interface: device } = shared.spec;
  const fitting = attachments().filter((one) => isNeighbour(one, address));
  if (fitting.length === 0 || fitting.some((one) => one.address === address)) {
    await client.delete('addresses', shared.metadata.name);
    say(
      `the shared address ${address} does not fit this network: \`orion address set ADDRESS\` sets another`,
    );
  } else if (device !== undefined && !fitting.some((one) => one.device === device))
    await client.setAddress({ ...shared.spec, interface: undefined });
}

/** The restore has stopped it, so it does not start on empty directories. A binding elsewhere would keep its volumes from returning. */
async function rebind({ client, node }: Heir, { kind, metadata, status }: AppMember): Promise<void> {
  if (status.bindings?.some((one) => one.node !== node) !== true) return;
  try {
    await (kind === 'Job'
      ? client.unbindJob(metadata.name, { node })
      : client.unbind(metadata.name, { node }));
  } catch (error) {
    if (!isOrionError(error, 'CONFLICT')) throw error; // It has moved with its app, or runs on every node.
  }
}

/** Gives the targets what the sheet knows better than the backup of the state: a new location, or newer credentials. */
export async function reachTargets(heir: Heir, listed: readonly SheetTarget[]): Promise<void> {
  for (const target of (await heir.client.listAll('backuptargets')).items) {
    const { name } = target.metadata;
    const problems = await reach(
      heir,
      target,
      listed.find((one) => one.name === name),
    ).catch((error: unknown) => {
      if (!isOrionError(error, 'CONFLICT', 'INVALID')) throw error;
      return [error.issues?.[0]?.message ?? error.message];
    });
    for (const problem of problems) heir.say(`warning: target ${name}: ${problem}`);
  }
}

async function reach(
  { client, node, env, say }: Heir,
  { metadata: { name, owner = name }, spec, status }: BackupTarget,
  listed: SheetTarget | undefined,
): Promise<readonly string[]> {
  let { problems } = await client.testTarget(name);
  const { repository = spec.repository, credentials = {} } = listed ?? {};
  const lines = Object.entries(credentials).map(([key, value]) => `${key}="${value}"\n`);
  // An outdated sheet must not replace the settings of a target that is only down.
  const isSheetRight =
    problems.length > 0 &&
    listed !== undefined &&
    (await isTargetAt({ repository, env: { ...env, ...credentials } }));
  if (isSheetRight && (repository !== spec.repository || lines.length > 0)) {
    say(`target ${name} gets the location and the credentials of the sheet`);
    const secret = lines.length === 0 ? spec.credentials : (spec.credentials ?? `${name}-credentials`);
    if (secret !== undefined && lines.length > 0) await client.putSecret(secret, lines.join(''));
    const backupTargets = [{ name, ...spec, repository, credentials: secret }];
    const manifest = {
      apiVersion: 'orion/v1',
      kind: 'Config',
      metadata: { name: owner },
      spec: { backupTargets },
    };
    await client.apply(JSON.stringify(manifest), { format: 'json' });
    ({ problems } = await client.testTarget(name));
  }
  // The cluster has confirmed the old identity, so this accepts no empty directory in its place.
  const { identity } = (await client.get('backuptargets', name)).status;
  const isConfirmed = identity?.clusterId === client.clusterId && identity.id === status.identity?.id;
  if (isConfirmed && (identity.node ?? node) !== node) await client.acceptTarget(name, node);
  return problems;
}
