// `orion delete KIND NAME`: services, jobs, routes, settings and volumes, and nodes that are down.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import { volumeInUse } from '../../../model/services/volumes.ts';
import { confirm } from '../../confirm.ts';
import { parseTarget } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

export class DeleteCommand extends OutputCommand {
  static override paths = [['delete']];
  static override usage = {
    category: 'Services',
    description: 'Delete a service, a job, a route, a setting, a volume, or a node that is down.',
    details:
      'Deleting a volume destroys its data and copies, but not its backups, and asks for confirmation. Deleting a service or job keeps its volumes.',
    examples: [
      ['Stop and delete a service', '$0 delete service hello'],
      ['The same, as KIND/NAME', '$0 delete service/hello'],
      ['Delete a volume that nothing mounts, with its data', '$0 delete volume db --yes'],
    ] as [string, string][],
  };

  kind = Option.String({ name: 'KIND' });
  name = Option.String({ name: 'NAME', required: false });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const { kind, name } = parseTarget(this.kind, this.name);
    if (name === undefined)
      throw new OrionError('USAGE', `delete needs a name: orion delete ${kind.singular} NAME`);
    if (kind.name === 'Assignment' || kind.name === 'Event' || kind.name === 'ModelUsage') {
      const hint = kind.name === 'Assignment' ? ': orion restart SERVICE replaces them' : '';
      throw new OrionError('USAGE', `${kind.plural} are managed by the cluster and cannot be deleted${hint}`);
    }
    if (kind.name === 'Peer') {
      throw new OrionError('USAGE', 'a peer cannot be deleted: use orion cluster remove');
    }
    if (kind.name === 'Volume' && !this.yes) await this.#confirmLoss(name);
    // Runs are deleted with their job or by `keep`; the API treats DELETE as a cancellation.
    await this.deleteObject(kind.name, name, kind.name === 'Run' ? 'cancelled' : 'deleted');
  }

  async #confirmLoss(name: string): Promise<void> {
    const { node, usedBy } = (await this.client().get('volumes', name)).status;
    if (usedBy.length > 0) throw new OrionError('CONFLICT', volumeInUse(name, usedBy));
    await confirm(
      this.context,
      `this permanently deletes the volume ${name}${node === undefined ? '' : `, its data on ${node}, and its copies`}`,
    );
  }
}
