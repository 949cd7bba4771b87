// `orion restart NAME`: replaces the replicas of a service one at a time.

import { Option } from 'clipanion';
import { objectName } from '../../kinds.ts';
import { FollowCommand } from './follow-command.ts';

export class RestartCommand extends FollowCommand {
  static override paths = [['restart']];
  static override usage = {
    category: 'Services',
    description: 'Replace every replica of a service, one at a time.',
    details:
      'Each old replica stops once its replacement is running. Containers keep the same image, even if its tag has moved.',
    examples: [['Restart and wait for the rollout', '$0 restart hello --wait']] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  pull = Option.Boolean('--pull', false, { description: "Pull the image's tag again and run that version" });

  protected override async run(): Promise<void> {
    this.timeoutMs();
    const client = this.client();
    const service = await client.restart(this.name, { pull: this.pull });
    const outcome = `restarts as revision ${service.status.revision}`;
    await this.showOutcome(service, [objectName('service', this.name)], outcome);
    await this.sayTraces(client, [this.name]);
    if (this.follows) await this.follow(client, [this.name]);
  }
}
