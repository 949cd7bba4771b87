// Releases or moves the bindings of a service or job.

import type { FastifyInstance } from 'fastify';
import { parseFields } from '../../../model/documents/parse-fields.ts';
import { serviceNameOf } from '../../../model/jobs/jobs.ts';
import { unbindBodySchema } from '../../../model/services/data-schema.ts';
import { type ApiContext, sendWritten } from '../context.ts';
import { optionalBodyOf, preconditionsOf, queryOf } from '../request.ts';
import { submit } from '../submit.ts';

export function bindingRoutes(app: FastifyInstance, context: ApiContext): void {
  for (const collection of ['services', 'jobs'] as const) {
    app.post<{ Params: { name: string } }>(`/api/${collection}/:name/unbind`, async (request, reply) => {
      queryOf(request, []);
      const name = collection === 'jobs' ? serviceNameOf(request.params.name) : request.params.name;
      const fields = await context.bodies.fields(optionalBodyOf(request), {
        required: [],
        optional: ['index', 'node'],
      });
      const wanted = parseFields(unbindBodySchema, fields);
      const preconditions = preconditionsOf(request, { match: true, create: false });
      return sendWritten(
        reply,
        await submit(context, request, { kind: 'service.unbind', name, ...wanted, ...preconditions }),
      );
    });
  }
}
