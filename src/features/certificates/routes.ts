// Certificates from files. Their private keys are in no answer.

import type { FastifyInstance } from 'fastify';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { namePattern, nameRule } from '../../model/names.ts';
import { certificateBodySchema } from '../../protocol/api/certificate-body.ts';
import { type ApiContext, sendWritten } from '../../server/api/context.ts';
import { bodyTextOf, invalid, preconditionsOf, queryOf } from '../../server/api/request.ts';
import { submit } from '../../server/api/submit.ts';

/** What `tls` of a route says instead of a name. */
const reserved = new Set(['auto', 'off']);

export function certificateRoutes(app: FastifyInstance, context: ApiContext): void {
  app.put<{ Params: { name: string } }>('/api/certificates/:name', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    const fields = await context.bodies.fields(bodyTextOf(request), {
      required: ['chain', 'key'],
      optional: [],
    });
    if (!namePattern.test(name)) throw invalid([{ path: 'metadata.name', message: nameRule }]);
    if (reserved.has(name)) {
      const message = `\`tls: ${name}\` means something else in a route: choose another name`;
      throw invalid([{ path: 'metadata.name', message }]);
    }
    const preconditions = preconditionsOf(request, { match: true, create: true });
    const body = context.registrar.readCertificate(name, parseFields(certificateBodySchema, fields));
    return sendWritten(reply, await submit(context, request, { ...body, ...preconditions }));
  });
}
