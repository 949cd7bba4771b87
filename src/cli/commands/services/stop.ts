// `orion stop NAME…`: no replica of a service or app runs until `orion start`.

import { Option } from 'clipanion';
import { isOrionError } from '../../../lib/errors.ts';
import { findTargets } from '../../apps.ts';
import { nameOfKind, objectName } from '../../kinds.ts';
import { type AppOutcome, merged, stopApp } from '../apps/actions.ts';
import { waitForJobs } from '../apps/job-wait.ts';
import { FollowCommand } from './follow-command.ts';

export class StopCommand extends FollowCommand {
  static override paths = [['stop']];
  static override usage = {
    category: 'Apps',
    description: 'Stop all replicas of services or apps, and keep the replica count.',
    details:
      'A stopped service stays stopped when its manifest is applied again. `orion start` runs it with as many replicas as before. The jobs of a stopped app run only on request.',
    examples: [
      ['Stop a service', '$0 stop hello'],
      ['Stop all services and jobs of an app', '$0 stop app/photos'],
      ['Stop two services and wait for their processes to exit', '$0 stop web db --wait'],
    ] as [string, string][],
  };

  names = Option.Rest({ name: 'NAME', required: 1 });

  protected override async run(): Promise<void> {
    const untilMs = performance.now() + this.timeoutMs();
    const client = this.client();
    const { apps, services } = await findTargets(client, this.names);
    const outcomes: AppOutcome[] = [];
    for (const app of apps) outcomes.push(await stopApp(client, app));
    for (const name of services) {
      const service = await client.stop(name);
      const { everyNode, replicas } = service.spec;
      const kept = everyNode === true ? '' : `, with ${replicas} replica(s) to come back`;
      const line = `${objectName('service', name)} stopped${kept}: orion start ${name}`;
      outcomes.push({ services: [service], lines: [line], warnings: [] });
    }
    await this.showAppOutcome(client, merged(outcomes));
    if (this.follows && this.exitCode === 0) for (const app of apps) await waitForJobs(client, app, untilMs);
  }

  protected override advise(error: unknown): string | undefined {
    const [name = '', ...others] = this.names;
    const job = nameOfKind('Job', name);
    const mayBeJob =
      job !== undefined ||
      (isOrionError(error, 'NOT_FOUND') && !name.includes('/') && !error.message.includes('app/'));
    return mayBeJob && others.length === 0
      ? `for a job: orion cancel job/${job ?? name} stops its runs, and orion delete job/${job ?? name} also its schedule`
      : super.advise(error);
  }
}
