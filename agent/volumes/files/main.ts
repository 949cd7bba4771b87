// Runs one job on the files of a volume, so that a slow disk or reader blocks neither the agent nor its
// copier. helper.ts starts it.

import { isOrionError, messageOf } from '../../../src/lib/errors.ts';
import type { Failure } from './helper.ts';
import { type FileJob, outputOf } from './jobs.ts';

const stopped = new AbortController();
process.once('disconnect', () => stopped.abort());
process.stdout.on('error', () => {}); // The callback of the write gets it.

process.once('message', (job: FileJob) => {
  run(job).then(
    () => process.exit(0),
    (error: unknown) => {
      const failure: Failure = {
        code: isOrionError(error) ? error.code : 'CONFLICT',
        message: messageOf(error),
      };
      process.send?.(failure, () => process.exit(1));
    },
  );
});

async function run(job: FileJob): Promise<void> {
  for await (const part of outputOf(job, process.stdin, stopped.signal)) {
    await new Promise<void>((resolve, reject) => {
      process.stdout.write(part, (error) => (error instanceof Error ? reject(error) : resolve()));
    });
  }
}
