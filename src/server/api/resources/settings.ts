// `PUT /api/settings/:name`. It is the busiest write of the API, so it validates by hand instead of with a schema.

import type { FastifyInstance } from 'fastify';
import { OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { namePattern, nameRule } from '../../../model/names.ts';
import { checkSetting } from '../../../model/reserved-settings.ts';
import { type ApiContext, sendWritten } from '../context.ts';
import { bodyTextOf, invalid, preconditionsOf, queryOf } from '../request.ts';
import { submit } from '../submit.ts';

export function settingRoutes(app: FastifyInstance, context: ApiContext): void {
  app.put<{ Params: { name: string } }>('/api/settings/:name', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    const data = dataOf(await context.bodies.field(bodyTextOf(request), 'data'));
    if (!namePattern.test(name)) throw invalid([{ path: 'metadata.name', message: nameRule }]);
    checkSetting(name, data);
    const preconditions = preconditionsOf(request, { match: true, create: true });
    return sendWritten(
      reply,
      await submit(context, request, { data, ...preconditions, kind: 'setting.put', name }),
    );
  });
}

/** Half of a surrogate pair would be another character on every peer that reads it from the log. */
const halfPair = /\p{Surrogate}/u;

function dataOf(value: unknown): string {
  if (typeof value !== 'string') throw invalid([{ path: 'data', message: 'must be a string' }]);
  if (halfPair.test(value)) throw invalid([{ path: 'data', message: 'contains an unpaired surrogate' }]);
  const bytes = Buffer.byteLength(value);
  if (bytes > limits.settingBytesMax) {
    throw new OrionError(
      'TOO_LARGE',
      `The data has ${bytes} bytes, and a setting holds at most ${limits.settingBytesMax}.`,
    );
  }
  return value;
}
