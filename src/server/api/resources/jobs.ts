// Starts and cancels runs, and unbinds jobs. Jobs are written by `POST /api/apply`; their logs are in logs.ts.

import { serviceNameOf } from '../../../model/jobs/jobs.ts';
import { handle, type Handler } from '../handle.ts';
import { jobSpec } from '../spec/jobs.ts';
import { handleUpdate } from './writing.ts';

export const jobRoutes: readonly Handler[] = [
  handle(jobSpec.run, async ({ params, readPreconditions, readBody, write }) => {
    const target = { name: params.name, ...readPreconditions() };
    return write({ kind: 'job.run', ...target, ...(await readBody()) });
  }),

  handleUpdate(jobSpec.cancelRun, ({ params: { name } }) => ({ kind: 'run.cancel', name })),

  handleUpdate(jobSpec.unbind, async ({ params, readBody }) => ({
    kind: 'service.unbind',
    name: serviceNameOf(params.name),
    ...(await readBody()),
  })),
];
