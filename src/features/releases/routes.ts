// `POST /api/releases` and `DELETE /api/releases/NAME`.

import { isOrionError, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { sendWritten } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { queryOf } from '../../server/api/request.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import { idempotencyKey, objectResponse, type Spec, submitting } from '../../server/api/spec/route.ts';
import { submit } from '../../server/api/submit.ts';
import type { Ports } from '../../server/ports.ts';

export const releaseSpec = {
  add: {
    method: 'post',
    path: '/api/releases',
    access: 'admin',
    tag: 'releases',
    summary: 'Add a release',
    description:
      'Upload its tar.gz file as an archive first. It replaces a release of the same build and architecture, and can be downloaded without a token.',
    headers: [idempotencyKey],
    body: { schema: 'ReleaseSpec', required: true },
    responses: {
      200: objectResponse('Release', 'the object was updated'),
      201: objectResponse('Release', 'the object was created'),
    },
    errors: ['INVALID', 'MISSING_ARCHIVE', ...submitting],
  },
  delete: deletion('Release', { summary: 'Delete a release' }, { access: 'admin' }),
} as const satisfies Spec;

export const releaseRoutes = (ports: () => Pick<Ports, 'archives'>): readonly Handler[] => [
  handleDeletion(releaseSpec.delete, 'release.delete'),

  handle(releaseSpec.add, async ({ context, request, reply, readBody }) => {
    queryOf(request, []);
    const spec = await readBody();
    const { archives } = ports();
    await archives.ensure([spec], limits.requestMs - limits.commitReserveMs).catch((error: unknown) => {
      if (!isOrionError(error, 'MISSING_ARCHIVE')) throw error;
      throw new OrionError('MISSING_ARCHIVE', `No peer has the archive ${spec.digest}: upload it first.`);
    });
    const running = context.controlPlane.cluster().peers.flatMap(({ version }) => version ?? []);
    return sendWritten(reply, await submit(context, request, { kind: 'release.put', spec, running }));
  }),
];
