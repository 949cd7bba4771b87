// `orion node disk accept NAME`: lets a replaced disk take the place of the missing one.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import type { Volume } from '../../../model/objects.ts';
import { defaultPlace, placeHint, placeOf } from '../../../model/volumes/places.ts';
import { confirm } from '../../confirm.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

export class NodeDiskAcceptCommand extends OutputCommand {
  static override paths = [['node', 'disk', 'accept']];
  static override usage = {
    category: 'Cluster',
    description: 'Let a replaced disk take the place of the missing one.',
    details:
      'A node keeps no volumes and no copies while the disk that it has used for them is missing. This command states what was on that disk, and asks for confirmation. The node then uses the directory as it is now, so mount the new disk first. Nothing is deleted, and no volume starts empty.',
    examples: [['pi-2 has a new SSD', '$0 node disk accept pi-2']] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const name = objectName('node', this.name);
    const problem = placeOf(await client.get('nodes', this.name))?.problem;
    if (problem === undefined) throw new OrionError('CONFLICT', `${name} misses no disk`);
    if (problem.kind === 'failing')
      throw new OrionError('CONFLICT', `the disk of ${name} is failing: ${placeHint(this.name, problem)}`);
    const volumes = (await client.listAll('volumes')).items;
    this.say(
      [
        `${name} gives up its missing disk (${problem.message}), and uses that directory as it is now.`,
        ...volumes.flatMap((volume) => lossOf(volume, this.name) ?? []),
      ].join('\n'),
    );
    if (!this.yes) await confirm(this.context, `this gives up the missing disk of ${this.name}`);
    const node = await client.acceptDisk(this.name, defaultPlace);
    await this.showOutcome(node, [name], 'accepts its disk');
  }
}

function lossOf({ metadata: { name }, status }: Volume, node: string): string | undefined {
  if (status.holders?.includes(node) === true) return `Its copy of volume/${name} is given up.`;
  if (status.node !== node || status.phase !== 'ready') return undefined;
  const loss = `The files of volume/${name} on that disk are given up`;
  if ((status.copies ?? []).length > 0)
    return `${loss}: \`orion volume failover ${name}\` continues from a copy.`;
  return status.backup === undefined
    ? `${loss}, and it has neither a copy nor a backup.`
    : `${loss}: \`orion volume restore ${name}\` continues from a backup.`;
}
