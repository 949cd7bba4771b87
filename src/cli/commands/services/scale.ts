// `orion scale NAME N`: sets the number of replicas.

import { Option } from 'clipanion';
import { parseCount } from '../../arguments.ts';
import { objectName } from '../../kinds.ts';
import { FollowCommand } from './follow-command.ts';

export class ScaleCommand extends FollowCommand {
  static override paths = [['scale']];
  static override usage = {
    category: 'Apps',
    description: 'Set the number of replicas of a service.',
    examples: [['Scale to five replicas', '$0 scale hello 5']] as [string, string][],
  };

  name = Option.String({ name: 'NAME' });
  replicas = Option.String({ name: 'N' });

  protected override async run(): Promise<void> {
    this.timeoutMs();
    const replicas = parseCount(this.replicas, 'N');
    const client = this.client();
    const service = await client.scale(this.name, replicas);
    const isStopped = service.spec.stopped === true;
    const note = isStopped ? `; it stays stopped until orion start ${this.name}` : '';
    await this.showOutcome(service, [objectName('service', this.name)], `scaled to ${replicas}${note}`);
    if (this.follows && !isStopped) await this.follow(client, [this.name]);
  }
}
