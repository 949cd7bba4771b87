// `orion rollout undo NAME [--to-revision N]`: restores an earlier spec as a new revision.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { orApp } from '../../apps.ts';
import { parseCount } from '../../arguments.ts';
import { objectName } from '../../kinds.ts';
import { undoApp } from '../apps/actions.ts';
import { FollowCommand } from './follow-command.ts';

export class RolloutUndoCommand extends FollowCommand {
  static override paths = [['rollout', 'undo']];
  static override usage = {
    category: 'Services',
    description: 'Return a service or app to an earlier revision.',
    details:
      'The service gets a new revision with the earlier spec. A second undo goes back one revision more. The number of replicas does not change. `rollout history` lists the available revisions. In an app, only the services that its last change updated go back; added and deleted services, jobs and routes stay as they are.',
    examples: [
      ['Roll back to the previous revision', '$0 rollout undo hello'],
      ['Undo the last change of an app', '$0 rollout undo app/photos'],
      ['Roll back to a specific revision', '$0 rollout undo hello --to-revision 3'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  toRevision = Option.String('--to-revision', {
    description: 'Number of the revision (default: the previous one)',
  });

  protected override async run(): Promise<void> {
    this.timeoutMs();
    const revision =
      this.toRevision === undefined ? undefined : parseCount(this.toRevision, '--to-revision', 1);
    const client = this.client();
    await orApp(
      client,
      { text: this.name },
      () => this.#undoService(client, revision),
      async (app) => this.showAppOutcome(client, await undoApp(client, app, revision)),
    );
  }

  async #undoService(client: OrionClient, revision: number | undefined): Promise<void> {
    const service = await client.undo(this.name, { revision });

    const goal = revision === undefined ? 'the revision before' : `revision ${revision}`;
    const outcome = `rolls back to ${goal}, as revision ${service.status.revision}`;
    await this.showOutcome(service, [objectName('service', this.name)], outcome);
    await this.sayTraces(client, [this.name]);
    if (this.follows) await this.follow(client, [this.name]);
  }
}
