// Starting and cancelling runs. Jobs are written by `POST /api/apply`; their logs are in logs.ts.

import type { FastifyInstance } from 'fastify';
import { parseFields } from '../../../model/documents/parse-fields.ts';
import { runBodySchema } from '../../../protocol/api/run-body.ts';
import { type ApiContext, sendWritten } from '../context.ts';
import { optionalBodyOf, preconditionsOf, queryOf } from '../request.ts';
import { submit } from '../submit.ts';

type Named = { Params: { name: string } };

export function jobRoutes(app: FastifyInstance, context: ApiContext): void {
  app.post<Named>('/api/jobs/:name/run', async (request, reply) => {
    queryOf(request, []);
    const target = { name: request.params.name, ...preconditionsOf(request, { match: true, create: false }) };
    const fields = await context.bodies.fields(optionalBodyOf(request), {
      required: [],
      optional: ['env', 'args', 'input'],
    });
    const asked = parseFields(runBodySchema, fields);
    return sendWritten(reply, await submit(context, request, { kind: 'job.run', ...target, ...asked }));
  });

  app.delete<Named>('/api/runs/:name', async (request, reply) => {
    queryOf(request, []);
    const target = { name: request.params.name, ...preconditionsOf(request, { match: true, create: false }) };
    return sendWritten(reply, await submit(context, request, { kind: 'run.cancel', ...target }));
  });
}
