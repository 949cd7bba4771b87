// `POST /api/images` and `DELETE /api/images/NAME`.

import { isOrionError, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { pushedImageName } from '../../model/services/image-name.ts';
import { blobsOf, type StoredImage } from '../../model/services/stored-image.ts';
import type { Archives } from '../../protocol/api/archives.ts';
import { restrictedRoleOf } from '../../server/api/callers.ts';
import { sendWritten } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { invalid, preconditionsOf, queryOf } from '../../server/api/request.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import {
  idempotencyKey,
  ifMatch,
  objectResponse,
  type Spec,
  submitting,
} from '../../server/api/spec/route.ts';
import { submit } from '../../server/api/submit.ts';
import type { Ports } from '../../server/ports.ts';

export const imageSpec = {
  push: {
    method: 'post',
    path: '/api/images',
    access: 'developer',
    linked: true,
    tag: 'images',
    summary: 'Push an image',
    description:
      'Upload its configuration and its uncompressed layers as archives first. It replaces the image of the same reference and architecture. The image of a privileged service or job needs the role admin.',
    headers: [ifMatch, idempotencyKey],
    body: { schema: 'ImagePush', required: true },
    responses: {
      200: objectResponse('Image', 'the object was updated'),
      201: objectResponse('Image', 'the object was created'),
    },
    errors: ['INVALID', 'MISSING_ARCHIVE', 'PRECONDITION_FAILED', ...submitting],
  },
  delete: deletion('Image', {
    linked: true,
    summary: 'Delete a pushed image; revisions that use it keep their copy',
  }),
} as const satisfies Spec;

export const imageRoutes = (ports: () => Pick<Ports, 'archives'>): readonly Handler[] => [
  handleDeletion(imageSpec.delete, 'image.delete'),

  handle(imageSpec.push, async ({ context, request, reply, readBody }) => {
    queryOf(request, []);
    const body = await readBody();
    const preconditions = preconditionsOf(request, { match: true, create: false });
    await assertStored(ports().archives, body.image);
    const byDeveloper = restrictedRoleOf(request.raw) === 'developer';
    const variant = { ...body.image, ...(byDeveloper && { byDeveloper }) };
    const reference = pushedImageName(body.reference);
    return sendWritten(
      reply,
      await submit(context, request, { kind: 'image.push', reference, variant, ...preconditions }),
    );
  }),
];

/** Throws MISSING_ARCHIVE, INVALID or BUSY. */
async function assertStored(archives: Archives, image: StoredImage): Promise<void> {
  await archives.ensure(blobsOf(image), limits.requestMs - limits.commitReserveMs).catch((error: unknown) => {
    if (!isOrionError(error, 'MISSING_ARCHIVE')) throw error;
    throw new OrionError('MISSING_ARCHIVE', 'The peers lack an archive of this image: upload it first.');
  });
  for (const { digest, bytes } of blobsOf(image)) {
    const { state, received } = archives.status(digest);
    if (state === 'complete' && received !== bytes)
      throw invalid([{ path: 'image', message: `${digest} has ${received} bytes, not ${bytes}` }]);
  }
}
