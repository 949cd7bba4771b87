// `orion import FILE`: a manifest made from a file of Compose or PM2, or a Procfile.

import { Option } from 'clipanion';
import { OrionCommand } from '../../orion-command.ts';
import { importFile } from '../../project/import/importing.ts';

export class ImportCommand extends OrionCommand {
  static override paths = [['import']];
  static override usage = {
    category: 'Services',
    description: 'Print a manifest made from a Compose file, an ecosystem file of PM2, or a Procfile.',
    details:
      'Comments say what has no counterpart, and what to do about it. Paths are relative to this folder, so write the manifest here. An ecosystem file that is a program runs in a process that can neither write files nor start programs.',
    examples: [
      ['From Compose', '$0 import compose.yaml > orion.yaml'],
      ['With the services of a profile', '$0 import compose.yaml --profile tools'],
      ['From PM2, with env_production', '$0 import ecosystem.config.js --env production'],
    ] as [string, string][],
  };

  file = Option.String({ name: 'FILE' });
  profiles = Option.Array('--profile', [], { description: 'Profile of Compose to include; may be repeated' });
  environment = Option.String('--env', { description: 'Environment of PM2, such as production' });

  protected override async run(): Promise<void> {
    const { profiles, environment, context } = this;
    this.print(await importFile(this.file, { profiles, environment, env: context.env }));
  }
}
