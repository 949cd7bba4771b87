// `orion delete KIND NAME`: apps, services, jobs, routes, settings and volumes, and nodes that are down.

import { Option } from 'clipanion';
import { OrionError } from '../../../lib/errors.ts';
import { volumeInUse } from '../../../model/services/volumes.ts';
import { printable } from '../../../views/text.ts';
import { appNameOfTarget, orApp, readApp } from '../../apps.ts';
import { confirm } from '../../confirm.ts';
import { objectName, parseTarget } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';
import { findVolume } from '../../volume-argument.ts';
import { planDeletion } from '../apps/deletion.ts';

export class DeleteCommand extends OutputCommand {
  static override paths = [['delete']];
  static override usage = {
    category: 'Apps',
    description: 'Delete an app, a service, a job, a route, a setting, a volume, or a node that is down.',
    details:
      'Deleting a volume destroys its data and copies, but not its backups, and asks for confirmation. Deleting a service or job keeps its volumes. Deleting an app asks, too. It deletes the services, jobs, routes, alert rules and channels of its manifest, keeps volumes, secrets, settings and backup targets, and pauses the repository that deploys it.',
    examples: [
      ['Stop and delete a service', '$0 delete service hello'],
      ['The same, as KIND/NAME', '$0 delete service/hello'],
      ['Delete an app, and keep its data', '$0 delete app photos'],
      ['Delete a volume that nothing mounts, with its data', '$0 delete volume db --yes'],
    ] as [string, string][],
  };

  kind = Option.String({ name: 'KIND' });
  name = Option.String({ name: 'NAME', required: false });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const app = appNameOfTarget(this.kind, this.name);
    if (app !== undefined) return this.#deleteApp(app);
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
    if (kind.name === 'Volume') return this.#deleteVolume(await findVolume(this.client(), name));
    // Runs are deleted with their job or by `keep`; the API treats DELETE as a cancellation.
    if (kind.name !== 'Service')
      return this.deleteObject(kind.name, name, kind.name === 'Run' ? 'cancelled' : 'deleted');
    const remove = (): Promise<void> => this.deleteObject('Service', name);
    await orApp(this.client(), { text: name }, remove, async (one) => {
      throw new OrionError(
        'NOT_FOUND',
        `"${one.name}" is an app, not a service: orion delete app ${one.name}`,
      );
    });
  }

  async #deleteApp(name: string): Promise<void> {
    const client = this.client();
    const { consequence, kept, notes } = await planDeletion(client, await readApp(client, name));
    await this.readVolumeNames();
    if (!this.yes) await confirm(this.context, this.named(consequence));
    const { changes, warnings = [] } = await client.deleteApp(name);
    const deleted = changes.map((one) => objectName(one.kind, one.name));
    await this.showOutcome({ kind: 'App', name, action: 'deleted', changes, kept }, deleted, 'deleted');
    for (const warning of warnings) this.say(`warning: ${warning}`);
    const { notesOnReturn } = await import('./protect/paths.ts');
    for (const note of [...notes, ...(await notesOnReturn(client, name))])
      this.say(printable(`note: ${note}`));
  }

  async #deleteVolume(name: string): Promise<void> {
    await this.readVolumeNames();
    if (!this.yes) await this.#confirmLoss(name);
    await this.deleteObject('Volume', name);
  }

  async #confirmLoss(name: string): Promise<void> {
    const { node, usedBy } = (await this.client().get('volumes', name)).status;
    if (usedBy.length > 0) throw new OrionError('CONFLICT', volumeInUse(name, usedBy));
    await confirm(
      this.context,
      this.named(
        `this permanently deletes the volume ${name}${node === undefined ? '' : `, its data on ${node}, and its copies`}`,
      ),
    );
  }
}
