// `POST /api/releases` and `DELETE /api/releases/NAME`.

import { isOrionError, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { deletion, writtenResponses } from '../../server/api/spec/object-writes.ts';
import { idempotencyKey, type Spec, submitting } from '../../server/api/spec/route.ts';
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
    responses: writtenResponses('Release'),
    errors: ['INVALID', 'MISSING_ARCHIVE', ...submitting],
  },
  delete: deletion('Release', { access: 'admin', summary: 'Delete a release' }),
} as const satisfies Spec;

export const releaseRoutes = (ports: () => Pick<Ports, 'archives'>): readonly Handler[] => [
  handleDeletion(releaseSpec.delete, 'release.delete'),

  handle(releaseSpec.add, async ({ context, readBody, write }) => {
    const spec = await readBody();
    const { archives } = ports();
    await archives.ensure([spec], limits.requestMs - limits.commitReserveMs).catch((error: unknown) => {
      if (!isOrionError(error, 'MISSING_ARCHIVE')) throw error;
      throw new OrionError('MISSING_ARCHIVE', `No peer has the archive ${spec.digest}: upload it first.`);
    });
    const running = context.controlPlane.cluster().peers.flatMap(({ version }) => version ?? []);
    return write({ kind: 'release.put', spec, running });
  }),
];
