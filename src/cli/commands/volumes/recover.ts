// `orion volume recover`: restores the volumes of which nothing has survived. It never replaces data, so it asks no question.

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import type { Volume } from '../../../model/objects.ts';
import type { HistoryEntry } from '../../../model/volumes/history-schema.ts';
import { isUnconfirmed } from '../../../model/volumes/inheritance.ts';
import { isExpendable } from '../../../model/volumes/policy.ts';
import { versionChanges, versionWarnings } from '../../../views/explain/history-text.ts';
import { timeText } from '../../../views/time.ts';
import { exitFailed } from '../../exit.ts';
import { objectName } from '../../kinds.ts';
import { ClientCommand } from '../../orion-command.ts';

/** How long a machine that has just joined may take to report its volumes. */
const reportsMs = 20_000;
const pollMs = 500;

interface Lost {
  readonly volume: Volume;
  readonly backup: HistoryEntry | undefined;
}

export class VolumeRecoverCommand extends ClientCommand {
  static override paths = [['volume', 'recover']];
  static override usage = {
    category: 'Volumes',
    description: 'Restore all lost volumes from their newest backups.',
    details:
      'A volume is lost if no node has its data or a copy. Its services get the version that ran on the backup. The command refuses while a node is down, because that node may have newer data. It exits with status 1 if a volume stays unavailable.',
    examples: [['After a restore of the cluster', '$0 volume recover']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    const volumes = await this.#unavailable();
    if (volumes.length === 0) this.say('no volume is lost');
    const all = volumes.length === 0 ? [] : (await this.client().listAll('volumes')).items;
    /** Volumes whose data decides the version of their group. */
    const present = new Set(
      all
        .filter((one) => one.status.lost !== true && !isExpendable(one))
        .map(({ metadata }) => metadata.name),
    );
    const failed = new Set<string>();
    for (const { volume, backup } of await this.#newestFirst(volumes)) {
      const name = objectName('volume', volume.metadata.name);
      const isFirstOfGroup = volume.status.groupedWith?.some((one) => present.has(one)) !== true;
      const blocker = volume.status.groupedWith?.find((one) => failed.has(one));
      try {
        // Its earlier version would start on the data of the other one, once that is restored.
        if (blocker !== undefined && isFirstOfGroup)
          throw new OrionError('CONFLICT', `${blocker} of its group has to be restored first`);
        const { status } = await this.#restore(volume, isFirstOfGroup && backup?.version !== undefined);
        present.add(volume.metadata.name);
        this.print(`${name} restored on ${status.node}\n`);
      } catch (error) {
        if (volume.spec.backup !== undefined) failed.add(volume.metadata.name);
        this.exitCode = exitFailed;
        this.say(`${name} was not restored: ${messageOf(error)}`);
      }
    }
  }

  /** Each with its newest backup. The latest data of a group comes first, so that no earlier version starts on it. */
  async #newestFirst(volumes: readonly Volume[]): Promise<readonly Lost[]> {
    const lost: Lost[] = [];
    for (const volume of volumes) {
      const { metadata, spec, status } = volume;
      const isRestorable = status.lost === true && spec.backup !== undefined;
      const history = isRestorable ? await this.client().volume(metadata.name).history() : undefined;
      lost.push({ volume, backup: history?.entries.find(({ kind }) => kind === 'backup') });
    }
    return lost.toSorted((a, b) => (b.backup?.time ?? '').localeCompare(a.backup?.time ?? ''));
  }

  async #restore({ metadata: { name }, spec, status }: Volume, withVersion: boolean): Promise<Volume> {
    if (status.lost !== true)
      throw new OrionError('CONFLICT', status.warnings?.[0] ?? 'not all nodes have reported; try again');
    if (spec.backup === undefined) throw new OrionError('NOT_FOUND', 'it has no backup target');
    const onStart = (entry: HistoryEntry): void => {
      const unknown = entry.version === undefined ? ', version unknown' : '';
      this.say(`restoring ${name} from its backup of ${timeText(entry.time)}${unknown}`);
      for (const change of withVersion ? versionChanges(entry) : [])
        this.say(`restoring the version: ${change}`);
      for (const warning of versionWarnings(entry, withVersion)) this.say(`warning: ${warning}`);
    };
    return this.client()
      .volume(name)
      .restore({ withVersion: withVersion || undefined, onStart });
  }

  /** Waits for the leader to find out which volumes have survived. Throws CONFLICT if a node stays down. */
  async #unavailable(): Promise<readonly Volume[]> {
    const client = this.client();
    const { clusterId } = await client.cluster();
    const deadlineMs = performance.now() + reportsMs;
    for (;;) {
      const { items: nodes } = await client.listAll('nodes');
      const down = nodes.filter(({ status }) => status.state === 'down').map(({ metadata }) => metadata.name);
      const volumes = (await client.listAll('volumes')).items.filter(
        (one) =>
          one.status.outage !== undefined ||
          (one.status.phase === 'ready' && isUnconfirmed(one, clusterId ?? '')),
      );
      if (volumes.every(({ status }) => status.lost === true && down.length === 0)) return volumes;
      if (performance.now() > deadlineMs) {
        if (down.length === 0) return volumes;
        const hint = 'join each again, or give it up with `orion node remove NAME --force`';
        throw new OrionError(
          'CONFLICT',
          `nodes that are down may have newer data (${down.join(', ')}): ${hint}`,
        );
      }
      await sleep(pollMs);
    }
  }
}
