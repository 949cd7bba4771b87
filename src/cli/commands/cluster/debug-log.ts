// `orion debug log`: prints and verifies the log of a stopped peer.

import { Option } from 'clipanion';
import { OrionCommand } from '../../orion-command.ts';

export class DebugLogCommand extends OrionCommand {
  static override paths = [['debug', 'log']];
  static override usage = {
    category: 'This machine',
    description: 'Print and verify the log of a stopped peer.',
    details: 'Changes nothing. If the log is damaged, shows where and exits with status 1.',
    examples: [
      ['Print the whole log', '$0 debug log /var/lib/orion'],
      ['Print one JSON object per line', '$0 debug log /var/lib/orion --json'],
    ] as [string, string][],
  };

  directory = Option.String({ name: 'DIR' });
  json = Option.Boolean('--json', false, { description: 'Print one JSON object per line' });

  protected override async run(): Promise<void> {
    const print = (line: string): void => this.print(`${line}\n`);
    await this.context.programs.debugLog({ directory: this.directory, json: this.json, print });
  }
}
