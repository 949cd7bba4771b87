// `DELETE /api/channels/NAME` and `POST /api/channels/NAME/test`.

import { OrionError } from '../../lib/errors.ts';
import type { Channel } from '../../model/objects.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import { nothing, type Spec, unavailable } from '../../server/api/spec/route.ts';

export const channelSpec = {
  delete: deletion('Channel', { access: 'admin', summary: 'Delete a channel' }),
  test: {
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
} as const satisfies Spec;

/** `test` sends a test message, and resolves to the reason if that fails. */
export const channelRoutes = (
  test: (channel: Channel) => Promise<string | undefined>,
): readonly Handler[] => [
  handleDeletion(channelSpec.delete, 'channel.delete'),

  handle(channelSpec.test, async ({ context, reply, params: { name }, view, forward }) => {
    const { controlPlane } = context;
    await controlPlane.readBarrier();
    const channel = view.table('channel').get(name);
    if (channel === undefined) throw new OrionError('NOT_FOUND', `There is no channel "${name}".`);
    if (controlPlane.leaderApi() !== undefined) return forward();
    const error = await test(channel);
    if (error !== undefined)
      throw new OrionError('CONFLICT', `The test of the channel "${name}" failed: ${error}.`);
    return reply.code(204).send();
  }),
];
