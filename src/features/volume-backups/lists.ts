// Lists the backups of a volume through an agent: peers need neither restic nor access to the target.
// Owns: the pending requests, at most one for each volume and target.

import { messageOf, OrionError } from '../../lib/errors.ts';
import type { Volume } from '../../model/objects.ts';
import { mayEntrust } from '../../model/security/node-trust.ts';
import { backupTargetsOf } from '../../model/volumes/backups.ts';
import { isPath } from '../../model/volumes/targets.ts';
import type { MemberSummary } from '../../model/volumes/version-schema.ts';
import { listBackups, type Repository, slotWait, type Snapshot } from '../../protocol/agent/backup-orders.ts';
import { noResponse } from '../../server/dispatcher/agent-calls.ts';
import { sharedPart } from '../../server/feature.ts';
import { identityOf, nodesAllowedToOpen, sealedRepository } from './repositories.ts';
import { BackupTargets, type BackupTargetsOptions } from './targets.ts';

/** `reader`: the node that has listed it. */
export type Backup = Snapshot & {
  readonly target: string;
  readonly reader: string;
  /** Of its version. */
  readonly summary?: readonly MemberSummary[] | undefined;
};

/** Nodes that are asked about a path without an identity. */
const nodesMax = 8;

export const backupListsOf = sharedPart(({ peer, agents, deliver }) => {
  let term: number | undefined; // Unlike `controlTerm`, it outlasts a brief lapse of the lease.
  agents.onSession({ onTerm: (next) => (term = next) });
  return new BackupLists({
    view: peer.view,
    agents,
    deliver,
    propose: (command) => peer.proposeAsLeader(term ?? -1, command),
  });
});

export class BackupLists {
  readonly targets: BackupTargets;
  readonly #options: BackupTargetsOptions;
  /** By the names of a volume and a target. */
  readonly #lists = new Map<string, Promise<readonly Backup[]>>();

  constructor(options: BackupTargetsOptions) {
    this.#options = options;
    this.targets = new BackupTargets(options);
  }

  /** Where it may have backups. A former target may have been deleted. */
  existingTargets(volume: Volume): readonly string[] {
    return backupTargetsOf(volume).filter(
      (name) => this.#options.view.table('backupTarget').get(name) !== undefined,
    );
  }

  /** Newest first, with those of earlier volumes of its name. Rejects with CONFLICT and the reason. */
  list(volume: Volume, target: string): Promise<readonly Backup[]> {
    const { name } = volume.metadata;
    const key = `${name} ${target}`;
    const list =
      this.#lists.get(key) ??
      this.#list(volume, target)
        .catch((error: unknown) => {
          throw new OrionError(
            'CONFLICT',
            `Cannot list the backups of "${name}" at "${target}": ${messageOf(error)}.`,
          );
        })
        .finally(() => this.#lists.delete(key));
    this.#lists.set(key, list);
    return list;
  }

  /** With secrets that only the agent of `node` can open. Throws CONFLICT. */
  repositoryFor(node: string, target: string, volume: string): Repository {
    const repository = sealedRepository(this.#options, { node, target, volume });
    if (repository === undefined) throw new OrionError('CONFLICT', `its secrets cannot be sent to ${node}`);
    return repository;
  }

  async #list(volume: Volume, target: string): Promise<readonly Backup[]> {
    const { view } = this.#options;
    const { status } = volume;
    const { name } = volume.metadata;
    const connected = this.targets.connected();
    const preferred = [status.node ?? [], status.holders ?? []].flat();
    const usable = [...new Set([...preferred, ...connected])].filter((node) => connected.includes(node));
    const nodes = nodesAllowedToOpen(view, usable, volume, target);
    const row = view.table('backupTarget').get(target);
    if (nodes[0] === undefined) throw new Error('no node that may open it is connected');
    if (row === undefined || !isPath(row.spec.repository)) return this.#listOn(nodes[0], target, name);
    if (identityOf(row, view) !== undefined)
      return this.#listOn(await this.targets.reach(target, nodes), target, name);
    // A reader creates no identity, so any node that finds backups will do. Each gets the password.
    const readers = nodes.filter(
      (node, at) => at === 0 || preferred.includes(node) || mayEntrust(view, node),
    );
    const lists = await Promise.allSettled(
      readers.slice(0, nodesMax).map((node) => this.#listOn(node, target, name)),
    );
    const found = lists.find((one) => one.status === 'fulfilled' && one.value.length > 0) ?? lists[0];
    if (found?.status === 'fulfilled') return found.value;
    throw found?.reason;
  }

  async #listOn(node: string, target: string, volume: string): Promise<readonly Backup[]> {
    const repository = this.repositoryFor(node, target, volume);
    const listed = await this.#options.agents.call(node, listBackups, { repository }, slotWait.query);
    if (listed === undefined || listed.error !== undefined)
      throw new Error(`on ${node}, ${listed?.error ?? noResponse}`);
    return listed.snapshots.map((snapshot) =>
      Object.assign(snapshot, { target, reader: node, summary: listed.versions?.[snapshot.version ?? ''] }),
    );
  }
}
