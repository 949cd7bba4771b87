// `orion volume import NAME --from NODE:/PATH`: fills a volume with the existing data of a node.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import type { ImportBody } from '../../../model/volumes/history-schema.ts';
import { VolumeCommand } from './volume-command.ts';

export class VolumeImportCommand extends VolumeCommand {
  static override paths = [['volume', 'import']];
  static override usage = {
    category: 'Volumes',
    description: 'Fill a volume from a directory or a Docker volume.',
    details:
      'Creates the volume if it does not exist. Otherwise its services restart, and the replaced data stays in `volume history`. The source is only read: stop the programs that write to it first. Needs the role admin.',
    examples: [
      ['From a directory of pi-1', '$0 volume import db --from pi-1:/srv/db'],
      ['From a volume of Docker Compose', '$0 volume import db --from pi-1:docker:shop_db'],
    ] as [string, string][],
  };

  from = Option.String('--from', { required: true, description: 'NODE:/PATH or NODE:docker:VOLUME' });

  protected override async run(): Promise<void> {
    const from = parseSource(this.from);
    await this.follow(
      (options) =>
        this.client()
          .volume(this.name)
          .import({ ...from, ...options }),
      () => `imported from ${this.from}`,
    );
  }
}

function parseSource(text: string): ImportBody {
  const [, node = '', path, volume] = /^([^:/]+):(?:(\/.*)|docker:(.+))$/s.exec(text) ?? [];
  if (path !== undefined) return { node, source: { kind: 'path', path } };
  if (volume !== undefined) return { node, source: { kind: 'docker', volume } };
  throw new OrionError('USAGE', `--from must be NODE:/PATH or NODE:docker:VOLUME, not "${text}"`);
}
