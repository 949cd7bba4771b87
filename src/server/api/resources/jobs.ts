// Starts and cancels runs, and unbinds jobs. Jobs are written by `POST /api/apply`; their logs are in logs.ts.

import { serviceNameOf } from '../../../model/jobs/jobs.ts';
import { sendWritten } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import { preconditionsOf, queryOf } from '../request.ts';
import { jobSpec } from '../spec/jobs.ts';
import { submit } from '../submit.ts';
import { handleUpdate } from './writing.ts';

export const jobRoutes: readonly Handler[] = [
  handle(jobSpec.run, async ({ context, request, reply, params, readBody }) => {
    queryOf(request, []);
    const target = { name: params.name, ...preconditionsOf(request, { match: true, create: false }) };
    const asked = await readBody();
    return sendWritten(reply, await submit(context, request, { kind: 'job.run', ...target, ...asked }));
  }),

  handleUpdate(jobSpec.cancelRun, ({ params: { name } }) => ({ kind: 'run.cancel', name })),

  handleUpdate(jobSpec.unbind, async ({ params, readBody }) => ({
    kind: 'service.unbind',
    name: serviceNameOf(params.name),
    ...(await readBody()),
  })),
];
