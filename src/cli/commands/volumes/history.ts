// `orion volume history|forget`: lists and deletes the earlier data of a volume or an app.

import { Option } from 'clipanion';
import { nowForAgesMs } from '../../../model/volumes/ages.ts';
import type { AppHistory, HistoryEntry, Moment } from '../../../model/volumes/history-schema.ts';
import { asEntry, versionText, whatOf, whereOf } from '../../../views/explain/history-text.ts';
import { ageOf } from '../../../views/text.ts';
import { timeText } from '../../../views/time.ts';
import { objectName } from '../../kinds.ts';
import { type Column, renderTable, type TableStyle } from '../../output/table.ts';
import type { AppVolumes } from './app-volumes.ts';
import { VolumeCommand, VolumeOrAppCommand } from './volume-command.ts';

/** Piped output keeps RFC 3339, which is one field for a script. */
const columnsFor = <Row extends Pick<HistoryEntry, 'id' | 'time'>>(
  { cells }: TableStyle,
  nowMs: number,
  entryOf: (row: Row) => HistoryEntry,
): readonly Column<Row>[] => [
  { title: 'ID', cell: ({ id }) => id },
  { title: 'TIME', cell: ({ time }) => (cells === undefined ? time : timeText(time)), leaves: 3 },
  { title: 'AGE', cell: ({ time }) => ageOf(time, nowMs) },
  { title: 'WHERE', cell: (row) => whereOf(entryOf(row)) },
  { title: 'WHAT', cell: (row) => whatOf(entryOf(row)), isCut: true },
];

const entryColumnsFor = (style: TableStyle, nowMs: number): readonly Column<HistoryEntry>[] => [
  ...columnsFor(style, nowMs, (entry: HistoryEntry) => entry),
  { title: 'VERSION', cell: versionText, isCut: true, leaves: 1 },
  { title: 'PATH', cell: (entry) => (entry.kind === 'kept' ? entry.path : ''), isWide: true },
];

function momentColumnsFor(
  style: TableStyle,
  { groups, moments, asOf }: AppHistory,
): readonly Column<Moment>[] {
  const nameOf = (name: string): string => style.volumeNames?.of(name) ?? name;
  const volumes: Column<Moment> = {
    title: 'VOLUMES',
    cell: ({ entries }) => Object.keys(entries).map(nameOf).join(),
    leaves: 2,
  };
  return [
    ...columnsFor(style, nowForAgesMs(asOf, Date.now()), asEntry),
    groups.length > 1 ? volumes : { ...volumes, isWide: true },
    {
      title: 'MISSING VOLUMES',
      ...(moments.every(({ lacks }) => lacks.length === 0) && { isWide: true as const }),
      cell: ({ lacks, isComplete }) =>
        lacks.map((name) => (isComplete ? `${nameOf(name)} (no copy)` : nameOf(name))).join(', '),
    },
    { title: 'VERSION', cell: (moment) => versionText(asEntry(moment)), isCut: true, leaves: 1 },
  ];
}

export class VolumeHistoryCommand extends VolumeOrAppCommand {
  static override paths = [['volume', 'history']];
  static override usage = {
    category: 'Volumes',
    description: 'List the copies, backups and kept data of a volume or an app.',
    details:
      'Nodes keep the data from before a rollout, a restore, an import or a collapse, and set their directory aside after a failover. `volume restore --at` takes an ID, and `-o wide` shows the directories. An app has a row for each moment, with the volumes that it lacks. VERSION has the images that ran on the data, and whether the current images, files or values differ.',
    examples: [
      ['What can be restored?', '$0 volume history db'],
      ['A directory of a Compose project', '$0 volume history photos ./library'],
      ['The moments of an app', '$0 volume history app/photos'],
    ] as [string, string][],
  };

  protected override async runOnApp({ name }: AppVolumes): Promise<void> {
    const history = await this.client().appVolumes(name).history();
    await this.show(history, {
      table: ({ moments }, style) => renderTable(momentColumnsFor(style, history), moments, style),
      names: ({ moments }) => moments.map(({ id }) => id),
    });
    for (const warning of history.warnings) this.say(`warning: ${warning}`);
  }

  protected override async runOnVolume(): Promise<void> {
    const history = await this.client().volume(this.name).history();
    await this.show(history, {
      table: ({ entries, asOf }, style) =>
        renderTable(entryColumnsFor(style, nowForAgesMs(asOf, Date.now())), entries, style),
      names: ({ entries }) => entries.map(({ id }) => id),
    });
    for (const warning of history.warnings) this.say(`warning: ${warning}`);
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
    if (!this.yes) await this.confirm(`this permanently deletes ${id} of the volume ${name}`);
    await this.client().volume(name).forget(id);
    const table = (): string => `${objectName('volume', name)}: ${id} deleted\n`;
    await this.show({ volume: name, id, action: 'deleted' }, { table, names: () => [id] });
  }
}
