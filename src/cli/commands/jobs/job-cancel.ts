// `orion cancel RUN|job/NAME`: stops one run, or all active runs of a job.

import { Option } from 'clipanion';
import { isOrionError } from '../../../lib/errors.ts';
import { byRunNumber, isActive } from '../../../model/jobs/jobs.ts';
import type { Run } from '../../../model/objects.ts';
import { nameOfKind, objectName, parseName } from '../../kinds.ts';
import { OutputCommand } from '../../orion-command.ts';

export class CancelCommand extends OutputCommand {
  static override paths = [['cancel']];
  static override usage = {
    category: 'Jobs',
    description: 'Cancel a run, or all active runs of a job.',
    details: 'Its processes get their stop signal, and it is not retried. The run and its log are kept.',
    examples: [
      ['Cancel one run', '$0 cancel backup-12'],
      ['Cancel all pending and running runs of a job', '$0 cancel job/backup'],
    ] as [string, string][],
  };

  target = Option.String({ name: 'RUN|job/NAME' });

  protected override async run(): Promise<void> {
    const job = nameOfKind('Job', this.target);
    const runs =
      job === undefined
        ? [await this.client().cancelRun(parseName('Run', this.target))]
        : await this.#cancelAll(job);
    const names = runs.map(({ metadata }) => objectName('run', metadata.name));
    await this.showOutcome(runs, names, 'cancelled');
    if (runs.length === 0) this.say(`job/${job} has no active run`);
  }

  protected override advise(error: unknown): string | undefined {
    const mayBeJob = isOrionError(error, 'NOT_FOUND') && !this.target.includes('/');
    return mayBeJob ? `for the runs of a job: orion cancel job/${this.target}` : super.advise(error);
  }

  /** The newest first: otherwise a waiting run would start when the one before it ends. */
  async #cancelAll(job: string): Promise<readonly Run[]> {
    const client = this.client();
    await client.get('jobs', job);
    const { items } = await client.listAll('runs', { fieldSelector: `spec.job=${job}` });
    const cancelled: Run[] = [];
    for (const { metadata } of items.filter(isActive).sort((a, b) => byRunNumber(b, a))) {
      try {
        cancelled.push(await client.cancelRun(metadata.name));
      } catch (error) {
        if (!isOrionError(error, 'CONFLICT', 'NOT_FOUND')) throw error; // else it has ended meanwhile
      }
    }
    return cancelled;
  }
}
