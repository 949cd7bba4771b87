// `orion restart NAME`: replaces the replicas of a service or app one at a time.

import { Option } from 'clipanion';
import type { OrionClient } from '../../../client/index.ts';
import { orApp } from '../../apps.ts';
import { objectName } from '../../kinds.ts';
import { restartApp } from '../apps/actions.ts';
import { FollowCommand } from './follow-command.ts';

export class RestartCommand extends FollowCommand {
  static override paths = [['restart']];
  static override usage = {
    category: 'Apps',
    description: 'Replace every replica of a service or app, one at a time.',
    details:
      'Each old replica stops once its replacement is running. Containers keep the same image, even if its tag has moved. In an app, stopped services stay stopped, and a step that has succeeded runs again only if `--pull` pulls its image.',
    examples: [
      ['Restart and wait for the rollout', '$0 restart hello --wait'],
      ['Update all images of an app', '$0 restart app/photos --pull'],
    ] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  pull = Option.Boolean('--pull', false, { description: "Pull the image's tag again and run that version" });

  protected override async run(): Promise<void> {
    this.timeoutMs();
    const client = this.client();
    await orApp(
      client,
      { text: this.name },
      () => this.#restartService(client),
      async (app) => this.showAppOutcome(client, await restartApp(client, app, this.pull)),
    );
  }

  async #restartService(client: OrionClient): Promise<void> {
    const service = await client.restart(this.name, { pull: this.pull });
    const outcome = `restarts as revision ${service.status.revision}`;
    await this.showOutcome(service, [objectName('service', this.name)], outcome);
    await this.sayTraces(client, [this.name]);
    if (this.follows) await this.follow(client, [this.name]);
  }
}
