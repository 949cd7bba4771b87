// `orion node disk add|rm|accept`: the disks on which a node keeps volumes and copies.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import type { Volume } from '../../../model/objects.ts';
import { defaultPlace, placeHint, placeOf } from '../../../model/volumes/places.ts';
import { confirm } from '../../confirm.ts';
import { objectName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

export class NodeDiskAddCommand extends OutputCommand {
  static override paths = [['node', 'disk', 'add']];
  static override usage = {
    category: 'Cluster',
    description: 'Give a node a named disk for volumes.',
    details:
      'A volume with `disk: NAME` and its copies go only to nodes that have a disk of that name. Mount the disk first. The node keeps the data in PATH/orion-volumes.',
    examples: [['pi-1 has a hard disk', '$0 node disk add pi-1 hdd /mnt/hdd']] as [string, string][],
  };

  name = Option.String({ name: 'NODE' });
  disk = Option.String({ name: 'NAME' });
  directory = Option.String({ name: 'PATH' });

  protected override async run(): Promise<void> {
    const node = await this.client().addDisk(this.name, this.disk, this.directory);
    await this.showOutcome(node, [objectName('node', this.name)], `has the disk ${this.disk}`);
  }
}

export class NodeDiskRemoveCommand extends OutputCommand {
  static override paths = [['node', 'disk', 'rm']];
  static override usage = {
    category: 'Cluster',
    description: 'Remove a named disk from a node.',
    details: 'Refused while a volume, a copy or kept data uses it. No file is deleted.',
    examples: [['Stop using the hard disk of pi-1', '$0 node disk rm pi-1 hdd']] as [string, string][],
  };

  name = Option.String({ name: 'NODE' });
  disk = Option.String({ name: 'NAME' });

  protected override async run(): Promise<void> {
    const node = await this.client().removeDisk(this.name, this.disk);
    await this.showOutcome(node, [objectName('node', this.name)], `no longer has the disk ${this.disk}`);
  }
}

export class NodeDiskAcceptCommand extends OutputCommand {
  static override paths = [['node', 'disk', 'accept']];
  static override usage = {
    category: 'Cluster',
    description: 'Let a replaced disk take the place of the missing one.',
    details:
      'A node keeps no volumes and no copies while the disk that it has used for them is missing. This command states what was on that disk, and asks for confirmation. The node then uses the directory as it is now, so mount the new disk first. Nothing is deleted, and no volume starts empty. NAME selects a named disk.',
    examples: [['pi-2 has a new SSD', '$0 node disk accept pi-2']] as [string, string][],
  };

  name = Option.String({ name: 'NODE' });
  disk = Option.String({ name: 'NAME', required: false });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const client = this.client();
    const name = objectName('node', this.name);
    const { disk = defaultPlace } = this;
    const found = await client.get('nodes', this.name);
    const problem = placeOf(found, disk)?.problem;
    if (problem === undefined) {
      const other = found.status.places?.find((one) => one.problem?.kind === 'missing')?.name;
      const text =
        other === undefined
          ? 'no disk'
          : `another disk: run \`orion node disk accept ${this.name} ${other}\``;
      throw new OrionError('CONFLICT', `${name} misses ${text}`);
    }
    if (problem.kind === 'failing')
      throw new OrionError('CONFLICT', `the disk of ${name} is failing: ${placeHint(this.name, problem)}`);
    const volumes = (await client.listAll('volumes')).items.filter((one) => mayBeOn(one, disk, this.name));
    await this.readVolumeNames();
    this.say(
      [
        `${name} gives up its missing disk (${problem.message}), and uses that directory as it is now.`,
        ...volumes.flatMap((volume) => lossOf(volume, this.name) ?? []),
      ].join('\n'),
    );
    if (!this.yes) await confirm(this.context, `this gives up the missing disk of ${this.name}`);
    const node = await client.acceptDisk(this.name, disk);
    await this.showOutcome(node, [name], 'accepts its disk');
  }
}

/** A node does not report what is on a missing disk, and `disk` may have changed since the data was created. */
const mayBeOn = ({ spec, status }: Volume, disk: string, node: string): boolean =>
  (spec.disk ?? defaultPlace) === disk ||
  (status.node === node && status.outage !== undefined && status.sizeBytes === undefined);

function lossOf({ metadata: { name }, status }: Volume, node: string): string | undefined {
  if (status.mirror?.node === node)
    return `Its mirror of volume/${name} is given up, and so is any copy there.`;
  if (status.holders?.includes(node) === true) return `Its copy of volume/${name} is given up.`;
  if (status.node !== node || status.phase !== 'ready') return undefined;
  const loss = `The files of volume/${name} on that disk are given up`;
  if (status.losesNothing === true) return `${loss}: a failover to its mirror loses nothing.`;
  if ((status.copies ?? []).length > 0)
    return `${loss}: \`orion volume failover ${name}\` continues from a copy.`;
  return status.backup === undefined
    ? `${loss}, and it has neither a copy nor a backup.`
    : `${loss}: \`orion volume restore ${name}\` continues from a backup.`;
}
