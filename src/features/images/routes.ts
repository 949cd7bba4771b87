// `POST /api/images` and `DELETE /api/images/NAME`.

import { isOrionError, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { pushedImageName } from '../../model/services/image-name.ts';
import { blobsOf, type StoredImage } from '../../model/services/stored-image.ts';
import type { Archives } from '../../protocol/api/archives.ts';
import { restrictedRoleOf } from '../../server/api/callers.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { invalid } from '../../server/api/request.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { deletion, writtenResponses } from '../../server/api/spec/object-writes.ts';
import { idempotencyKey, ifMatch, type Spec, submitting } from '../../server/api/spec/route.ts';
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
    responses: writtenResponses('Image'),
    errors: ['INVALID', 'MISSING_ARCHIVE', 'PRECONDITION_FAILED', ...submitting],
  },
  delete: deletion('Image', {
    linked: true,
    summary: 'Delete a pushed image; revisions that use it keep their copy',
  }),
} as const satisfies Spec;

export const imageRoutes = (ports: () => Pick<Ports, 'archives'>): readonly Handler[] => [
  handleDeletion(imageSpec.delete, 'image.delete'),

  handle(imageSpec.push, async ({ request, readPreconditions, readBody, write }) => {
    const body = await readBody();
    const preconditions = readPreconditions();
    await assertStored(ports().archives, body.image);
    const byDeveloper = restrictedRoleOf(request.raw) === 'developer';
    const variant = { ...body.image, ...(byDeveloper && { byDeveloper }) };
    const reference = pushedImageName(body.reference);
    return write({ kind: 'image.push', reference, variant, ...preconditions });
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
