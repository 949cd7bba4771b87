// `orion stop NAME…`: no replica of a service runs until `orion start`.

import { Option } from 'clipanion';
import { isOrionError } from '../../../lib/errors.ts';
import { nameOfKind, objectName } from '../../kinds.ts';
import { FollowCommand } from './follow-command.ts';
import { writeServices } from './service-writes.ts';

export class StopCommand extends FollowCommand {
  static override paths = [['stop']];
  static override usage = {
    category: 'Services',
    description: 'Stop all replicas of services, and keep the replica count.',
    details:
      'A stopped service stays stopped when its manifest is applied again. `orion start` runs it with as many replicas as before.',
    examples: [
      ['Stop a service', '$0 stop hello'],
      ['Stop two services and wait for their processes to exit', '$0 stop web db --wait'],
    ] as [string, string][],
  };

  names = Option.Rest({ name: 'NAME', required: 1 });

  protected override async run(): Promise<void> {
    this.timeoutMs();
    const client = this.client();
    const services = await writeServices(client, this.names, async (name) => client.stop(name));
    const names = services.map(({ metadata }) => metadata.name);
    await this.show(services, {
      table: () =>
        services
          .map(({ metadata: { name }, spec }) => {
            const kept = spec.everyNode === true ? '' : `, with ${spec.replicas} replica(s) to come back`;
            return `${objectName('service', name)} stopped${kept}: orion start ${name}\n`;
          })
          .join(''),
      names: () => names.map((name) => objectName('service', name)),
    });
    if (this.follows) await this.follow(client, names);
  }

  protected override advise(error: unknown): string | undefined {
    const [name = '', ...others] = this.names;
    const job = nameOfKind('Job', name);
    const mayBeJob = job !== undefined || (isOrionError(error, 'NOT_FOUND') && !name.includes('/'));
    return mayBeJob && others.length === 0
      ? `for a job: orion cancel job/${job ?? name} stops its runs, and orion delete job/${job ?? name} also its schedule`
      : super.advise(error);
  }
}
