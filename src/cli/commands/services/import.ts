// `orion import FILE`: converts a Compose file, a PM2 ecosystem file or a Procfile to a manifest.

import { Option } from 'clipanion';
import { printable } from '../../../views/text.ts';
import { OrionCommand } from '../../orion-command.ts';
import { summaryOf, textOfDraft } from '../../project/import/draft.ts';
import { draftOfFile } from '../../project/import/importing.ts';

export class ImportCommand extends OrionCommand {
  static override paths = [['import']];
  static override usage = {
    category: 'Services',
    description: 'Convert a Compose file, a PM2 ecosystem file or a Procfile to a manifest.',
    details:
      'Prints the manifest. Comments in it list unsupported options and what to do about them. Paths are relative to the current directory, so save the manifest there. A JavaScript ecosystem file is evaluated in a process that can neither write files nor start programs.',
    examples: [
      ['From Compose', '$0 import compose.yaml > orion.yaml'],
      ['With the services of a profile', '$0 import compose.yaml --profile tools'],
      ['From PM2, with env_production', '$0 import ecosystem.config.js --env production'],
    ] as [string, string][],
  };

  file = Option.String({ name: 'FILE' });
  profiles = Option.Array('--profile', [], { description: 'Compose profile to include; may be repeated' });
  environment = Option.String('--env', { description: 'PM2 environment, such as production' });

  protected override async run(): Promise<void> {
    const { profiles, environment, context } = this;
    const draft = await draftOfFile(this.file, { profiles, environment, env: context.env });
    this.print(textOfDraft(draft, this.file));
    const summary = summaryOf(draft);
    this.say(summary.length === 0 ? 'Nothing needs attention.' : 'Needs attention (see the comments):');
    for (const line of summary) this.say(`  - ${printable(line)}`);
  }
}
