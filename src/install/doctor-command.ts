// `orion doctor`: what keeps this machine from being a good box, and how to mend it.

import { exitFailed } from '../cli/exit.ts';
import { outputOption, parseOutputFormat, rendered } from '../cli/output.ts';
import { type Column, renderTable, type TableStyle } from '../cli/table.ts';
import { readBox } from './box.ts';
import { examine, type Finding } from './checks.ts';
import { MachineCommand } from './machine-command.ts';
import { askNeighbours } from './neighbours.ts';

const columns: readonly Column<Finding>[] = [
  { title: 'CHECK', cell: ({ check }) => check },
  {
    title: 'STATE',
    cell: ({ state }) => state,
    tone: ({ state }) => (state === 'wrong' ? 'bad' : state),
  },
  { title: 'FOUND', cell: ({ found }) => found },
];

export class DoctorCommand extends MachineCommand {
  static override paths = [['doctor']];
  static override usage = {
    category: 'This machine',
    description: 'Check this machine, before and after it joins a cluster.',
    details:
      'Looks at versions, services, ports, the clock, the disk, permissions, certificates and names, and says how to mend what is wrong. Ends with 1 if something is wrong.',
  };

  output = outputOption();

  protected override async run(): Promise<void> {
    const format = parseOutputFormat(this.output);
    if (this.hasRunAsRoot()) return;
    const { folder } = this;
    const box = readBox(folder);
    const neighbours = box === undefined ? [] : await askNeighbours(box, folder);
    const findings = await examine({ box, folder, neighbours, system: this.system });
    const views = {
      table: (all: readonly Finding[], style: TableStyle) =>
        renderTable(columns, all, style) + remediesIn(all),
      names: (all: readonly Finding[]) => all.map(({ check }) => check),
    };
    this.print(await rendered(format, findings, views, this.tableStyle(format)));
    if (findings.some(({ state }) => state === 'wrong')) this.exitCode = exitFailed;
  }
}

function remediesIn(findings: readonly Finding[]): string {
  const lines = findings.flatMap(({ check, remedy }) =>
    remedy === undefined ? [] : [`${check}: ${remedy}\n`],
  );
  return lines.length === 0 ? '' : `\n${lines.join('')}`;
}
