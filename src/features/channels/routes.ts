// `DELETE /api/channels/NAME` and `POST /api/channels/NAME/test`.

import type { FastifyInstance } from 'fastify';
import { present } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import type { ApiContext } from '../../server/api/context.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { queryOf } from '../../server/api/request.ts';
import { deleteRoute } from '../../server/api/resources/deleting.ts';
import { allowResponse } from '../../server/api/serving.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import { nothing, type Route, unavailable } from '../../server/api/spec/route.ts';
import { channelLimits } from './limits.ts';

export const channelSpec: readonly Route[] = [
  deletion('Channel', { summary: 'Delete a channel' }, { access: 'admin' }),
  {
    method: 'post',
    path: '/api/channels/{name}/test',
    access: 'admin',
    tag: 'channels',
    summary: 'Send a test message',
    description:
      'The leader sends it once, and updates `status.failure`. If that fails, the response is 409 with the reason.',
    responses: { 204: nothing('the receiver accepted the message') },
    errors: ['NOT_FOUND', 'CONFLICT', ...unavailable],
  },
];

export function channelRoutes(app: FastifyInstance, context: ApiContext): void {
  const { controlPlane, testChannel } = context;
  deleteRoute(app, context, 'Channel', 'channel.delete');

  app.post<{ Params: { name: string } }>('/api/channels/:name/test', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    await controlPlane.readBarrier();
    const channel = context.viewOf(request.raw).table('channel').get(name);
    if (channel === undefined) throw new OrionError('NOT_FOUND', `There is no channel "${name}".`);
    allowResponse(request, channelLimits.testMs);
    if (controlPlane.leaderApi() !== undefined) return passOn(context, request, reply, channelLimits.testMs);
    const error = await present(testChannel, 'a peer can send to channels')(channel);
    if (error !== undefined)
      throw new OrionError('CONFLICT', `The test of the channel "${name}" failed: ${error}.`);
    return reply.code(204).send();
  });
}
