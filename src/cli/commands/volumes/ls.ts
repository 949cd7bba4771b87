// `orion volume ls NAME[:PATH]`: lists a directory of a volume, or of an entry of its history.

import { Option } from 'clipanion';
import type { VolumeFiles } from '../../../model/volumes/files-schema.ts';
import { formatBytes } from '../../../views/text.ts';
import { timeText } from '../../../views/time.ts';
import { OutputCommand } from '../../orion-command.ts';
import { type Column, renderTable, type TableStyle } from '../../output/table.ts';
import { splitPath } from '../../volume-argument.ts';
import { findData } from './entries.ts';

/** Piped output has exact values, each in one field. */
const columnsFor = ({ cells }: TableStyle): readonly Column<VolumeFiles['files'][number]>[] => [
  { title: 'TYPE', cell: ({ type }) => type, leaves: 1 },
  {
    title: 'SIZE',
    leaves: 2,
    cell: ({ type, sizeBytes }) =>
      type === 'file' ? (cells === undefined ? String : formatBytes)(sizeBytes) : '-',
  },
  {
    title: 'MODIFIED',
    cell: ({ modified }) => (cells === undefined ? modified : timeText(modified)),
    leaves: 3,
  },
  { title: 'NAME', cell: ({ name }) => name },
];

export class VolumeLsCommand extends OutputCommand {
  static override paths = [['volume', 'ls']];
  static override usage = {
    category: 'Volumes',
    description: 'List the files of a volume, or of an entry of its history.',
    details:
      'PATH is a directory in the volume, by default its root. Symbolic links are not followed. NAME may also be an app with one volume. `volume export --path` downloads a file, and `volume restore --path` puts it back.',
    examples: [
      ['List the live data', '$0 volume ls photos ./library'],
      ['List a directory as it was yesterday', '$0 volume ls photos ./library:2026/rome --at 1d'],
    ] as [string, string][],
  };

  word = Option.String({ name: 'NAME[:PATH]' });
  at = Option.String('--at', { description: 'An ID from the history, an age or a time' });
  protected override showsData = true;

  protected override async run(): Promise<void> {
    const [word, path] = await splitPath(this.client(), this.word);
    const { name, at } = await findData(this.client(), word, this.at);
    const files: VolumeFiles['files'] = [];
    let page: VolumeFiles | undefined;
    do {
      page = await this.client().volume(name).files({ path, at, after: page?.next });
      files.push(...page.files);
    } while (page.next !== undefined);
    await this.show(
      { path: page.path, files },
      {
        table: (_, style) => renderTable(columnsFor(style), files, style),
        names: () => files.map((one) => one.name),
      },
    );
  }
}
