// `orion volume history|restore|forget`: the earlier data of a volume.

import { Option } from 'clipanion';
import { unreachable } from '../../../lib/assert.ts';
import { parseMoment, withZone } from '../../../lib/moment.ts';
import { presentMs } from '../../../model/volumes/ages.ts';
import type { HistoryEntry } from '../../../model/volumes/history-schema.ts';
import { chooseEntry } from '../../../model/volumes/history.ts';
import type { Kept, KeptCause } from '../../../model/volumes/status-schema.ts';
import { ageOf } from '../../../views/text.ts';
import { timeText } from '../../../views/time.ts';
import { confirm } from '../../confirm.ts';
import { isTerminal } from '../../is-terminal.ts';
import { objectName } from '../../kinds.ts';
import { type Column, renderTable, type TableStyle } from '../../output/table.ts';
import { VolumeCommand } from './volume-command.ts';

const reasons: Readonly<Record<Kept['reason'] | KeptCause, string>> = {
  rollout: 'kept before a rollout',
  failover: 'set aside after a failover',
  replaced: 'replaced by a restore or import',
  collapse: 'kept before a collapse',
  superseded: 'superseded by other data',
  damage: 'kept because of damage',
  spare: 'kept from a former copy',
};

function whatOf(entry: HistoryEntry): string {
  switch (entry.kind) {
    case 'copy':
    case 'backup':
      return entry.kind;
    case 'kept':
      return reasons[entry.cause ?? entry.reason];
    default:
      return unreachable(entry);
  }
}

const whereOf = (entry: HistoryEntry): string => (entry.kind === 'backup' ? entry.target : entry.node);

const describe = (entry: HistoryEntry): string =>
  `the data of ${timeText(entry.time)} (${ageOf(entry.time, Date.now())} old; ${whereOf(entry)}, ${whatOf(entry)})`;

/** Piped output keeps RFC 3339, which is one field for a script. */
const columnsFor = ({ cells }: TableStyle, nowMs: number): readonly Column<HistoryEntry>[] => [
  { title: 'ID', cell: ({ id }) => id },
  { title: 'TIME', cell: ({ time }) => (cells === undefined ? time : timeText(time)), leaves: 1 },
  { title: 'AGE', cell: ({ time }) => ageOf(time, nowMs) },
  { title: 'WHERE', cell: whereOf },
  { title: 'WHAT', cell: whatOf, isCut: true },
  { title: 'PATH', cell: (entry) => (entry.kind === 'kept' ? entry.path : ''), isWide: true },
];

export class VolumeHistoryCommand extends VolumeCommand {
  static override paths = [['volume', 'history']];
  static override usage = {
    category: 'Volumes',
    description: 'List the copies, backups and kept data of a volume.',
    details:
      'Nodes keep the data from before a rollout, a restore, an import or a collapse, and set their directory aside after a failover. `volume restore --at` takes an ID, and `-o wide` shows the directories.',
    examples: [['What can be restored?', '$0 volume history db']] as [string, string][],
  };

  protected override async run(): Promise<void> {
    const history = await this.client().volume(this.name).history();
    await this.show(history, {
      table: ({ entries, asOf }, style) =>
        renderTable(columnsFor(style, presentMs(asOf, Date.now())), entries, style),
      names: ({ entries }) => entries.map(({ id }) => id),
    });
    for (const warning of history.warnings) this.say(`warning: ${warning}`);
  }
}

export class VolumeRestoreCommand extends VolumeCommand {
  static override paths = [['volume', 'restore']];
  static override usage = {
    category: 'Volumes',
    description: 'Replace the data of a volume with earlier data.',
    details:
      'Restores the newest backup by default. --at takes an ID from `volume history`, or selects the newest entry at or before an age (`2h`) or a time (`14:30`, `2026-01-31 14:30`). The services of the volume restart, and the replaced data stays in the history. On a terminal it asks for confirmation, except with --as.',
    examples: [
      ['Restore the newest backup', '$0 volume restore db'],
      ["Put yesterday's data into a new volume", '$0 volume restore db --at 1d --as db-old'],
    ] as [string, string][],
  };

  at = Option.String('--at', { description: 'An ID from the history, an age or a time' });
  as = Option.String('--as', { description: 'Restore into a new volume with this name' });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const { name, as } = this;
    const wanted = this.at === undefined ? undefined : timeOrId(this.at);
    const asks = as === undefined && !this.yes && isTerminal(this.context.stdin);
    const at = asks ? await this.#confirmed(wanted) : wanted;
    const onStart = (entry: HistoryEntry): void => this.say(`restoring ${describe(entry)}`);
    await this.follow(
      (options) =>
        this.client()
          .volume(name)
          .restore({ at, as, onStart, ...options }),
      ({ status }) => `restored on ${status.node}`,
    );
  }

  /** Returns `at` for exactly the entry that the user has confirmed. */
  async #confirmed(at: string | undefined): Promise<string | undefined> {
    const { name } = this;
    const { usedBy, node, failover } = (await this.client().get('volumes', name)).status;
    const { entries, warnings } = await this.client().volume(name).history();
    for (const warning of warnings) this.say(`warning: ${warning}`);
    const entry = chooseEntry(name, entries, at);
    const caches = failover?.emptied.filter((one) => one !== name) ?? [];
    const effects = [
      `this replaces the volume ${name} with ${describe(entry)}`,
      ...(entry.kind === 'backup' || entry.node === node ? [] : [`moves it to ${entry.node}`]),
      ...(usedBy.length === 0 ? [] : [`restarts ${usedBy.join(', ')}`]),
      ...(caches.length === 0
        ? []
        : [`starts those of ${caches.join(', ')} empty that stay behind without a backup`]),
    ];
    this.say(
      'The replaced data stays in the history for at least 7 days, and until three later restores or imports.',
    );
    await confirm(this.context, effects.join(', and '));
    return at === undefined ? undefined : entry.id; // The leader verifies that the newest backup is a safe default.
  }
}

/** Converts an age or a local time to RFC 3339. Any other text is an id. */
function timeOrId(text: string): string {
  const now = new Date();
  try {
    const time = new Date(parseMoment(withZone(text, now), '--at', now.getTime())).toISOString();
    return text.includes('.') ? time : time.replace('.000Z', 'Z'); // It then includes its whole second.
  } catch {
    return text;
  }
}

export class VolumeForgetCommand extends VolumeCommand {
  static override paths = [['volume', 'forget']];
  static override usage = {
    category: 'Volumes',
    description: 'Delete data that a node has kept or set aside.',
    details: 'ID is from `volume history`. Copies and backups cannot be deleted in this way.',
    examples: [['Free the space after a failover', '$0 volume forget db ID']] as [string, string][],
  };

  id = Option.String({ name: 'ID' });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const { name, id } = this;
    if (!this.yes) await confirm(this.context, `this permanently deletes ${id} of the volume ${name}`);
    await this.client().volume(name).forget(id);
    const table = (): string => `${objectName('volume', name)}: ${id} deleted\n`;
    await this.show({ volume: name, id, action: 'deleted' }, { table, names: () => [id] });
  }
}
