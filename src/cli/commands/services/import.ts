// `orion import FILE`: converts a Compose file, a PM2 ecosystem file or a Procfile to a manifest.

import { Option } from 'clipanion';
import { attentionOf, findingsOf, summaryOf, textOfDraft } from '../../../importing/draft.ts';
import { OrionError } from '../../../lib/errors.ts';
import { importCompose } from '../../../project/other-tools/compose/compose.ts';
import { draftOfFile } from '../../../project/other-tools/convert-file.ts';
import { printable } from '../../../views/text.ts';
import { OrionCommand } from '../../orion-command.ts';
import { verboseOption } from '../../output/output.ts';

export class ImportCommand extends OrionCommand {
  static override paths = [['import']];
  static override usage = {
    category: 'Apps',
    description: 'Convert a Compose file, a PM2 ecosystem file or a Procfile to a manifest.',
    details:
      'Prints the manifest, and on standard error a summary of what needs attention. Comments in the manifest say what was left out or changed, and `EDIT:` marks where you must act. For Compose, FILE may be a directory; the override file and .env next to it are read, too. Paths are relative to the current directory, so save the manifest there. A JavaScript ecosystem file is evaluated in a process that can neither write files nor start programs.',
    examples: [
      ['From Compose', '$0 import compose.yaml > orion.yaml'],
      ['With the services of a profile', '$0 import compose.yaml --profile tools'],
      ['Merge exactly these Compose files', '$0 import -f compose.yaml -f compose.prod.yaml'],
      ['From PM2, with env_production', '$0 import ecosystem.config.js --env production'],
    ] as [string, string][],
  };

  given = Option.Rest({ name: 'FILE' });
  files = Option.Array('-f,--file', [], {
    description: 'Compose file to read without its override file; may be repeated',
  });
  name = Option.String('--name', { description: 'Name of the Compose project (default: as in Compose)' });
  envFiles = Option.Array('--env-file', {
    description: 'Variables for Compose, instead of .env; may be repeated',
  });
  profiles = Option.Array('--profile', [], { description: 'Compose profile to include; may be repeated' });
  environment = Option.String('--env', { description: 'PM2 environment, such as production' });
  override verbose = verboseOption();

  protected override async run(): Promise<void> {
    const { profiles, environment, name, envFiles, context } = this;
    const paths = [...this.given, ...this.files];
    const [first] = paths;
    if (first === undefined) throw new OrionError('USAGE', 'name a file: orion import compose.yaml');
    const isExact = this.files.length > 0 || paths.length > 1;
    const options = { profiles, environment, name, envFiles, isExact, env: context.env };
    const draft = isExact ? importCompose(paths, options) : await draftOfFile(first, options);
    this.print(textOfDraft(draft, paths.join(' and ')));
    const summary = this.verbose ? summaryOf(draft) : attentionOf(draft);
    if (summary.length > 0) this.say('Needs attention (see the comments):');
    else if (findingsOf(draft).length > 0) this.say('The comments say what differs from the original.');
    else this.say('Nothing needs attention.');
    for (const line of summary) this.say(`  - ${printable(line)}`);
  }
}
