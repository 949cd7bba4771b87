// `orion schema`: prints the JSON Schema of a manifest file, or of `x-orion` in a Compose file.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import { fileSchema } from '../../../model/manifest/file-schema.ts';
import { OrionCommand } from '../../orion-command.ts';

export const schemaFile = '.orion.schema.json';

export const schemaText = (): string => `${JSON.stringify(fileSchema())}\n`;

export class SchemaCommand extends OrionCommand {
  static override paths = [['schema']];
  static override usage = {
    category: 'This machine',
    description: 'Print the JSON Schema of a manifest file or of x-orion, for editors.',
    details:
      'It includes the short forms, and needs no cluster. Only an apply checks the rules that join several fields. With `compose`, it describes `x-orion` in a Compose file, and accepts all other keys.',
    examples: [
      ['Update the schema that `orion init` wrote', `$0 schema > ${schemaFile}`],
      ['For Compose files', '$0 schema compose > .x-orion.schema.json'],
    ] as [string, string][],
  };

  kind = Option.String({ name: 'compose', required: false });

  protected override async run(): Promise<void> {
    if (this.kind === undefined) return this.print(schemaText());
    if (this.kind !== 'compose')
      throw new OrionError(
        'USAGE',
        `there is no schema "${this.kind}": run orion schema, or orion schema compose`,
      );
    const { composeSchema } = await import('../../../importing/compose/editor-schema.ts');
    this.print(`${JSON.stringify(composeSchema())}\n`);
  }
}
