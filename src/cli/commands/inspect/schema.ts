// `orion schema`: prints the JSON Schema of a manifest file.

import { fileSchema } from '../../../model/manifest/file-schema.ts';
import { OrionCommand } from '../../orion-command.ts';

export const schemaFile = '.orion.schema.json';

export const schemaText = (): string => `${JSON.stringify(fileSchema())}\n`;

export class SchemaCommand extends OrionCommand {
  static override paths = [['schema']];
  static override usage = {
    category: 'This machine',
    description: 'Print the JSON Schema of a manifest file, for editors.',
    details:
      'It includes the short forms, and needs no cluster. Only an apply checks the rules that join several fields.',
    examples: [['Update the schema that `orion init` wrote', `$0 schema > ${schemaFile}`]] as [
      string,
      string,
    ][],
  };

  protected override async run(): Promise<void> {
    this.print(schemaText());
  }
}
