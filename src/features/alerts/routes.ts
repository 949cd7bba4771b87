// `POST /api/silences`, and the deletion of silences and rules.

import type { Handler } from '../../server/api/handle.ts';
import { handleDeletion, handleUpdate } from '../../server/api/resources/writing.ts';
import { deletion, writtenResponses } from '../../server/api/spec/object-writes.ts';
import { idempotencyKey, ifMatch, type Spec, submitting } from '../../server/api/spec/route.ts';

export const alertSpec = {
  deleteAlert: deletion('Alert', {
    linked: true,
    summary: 'Delete an alert rule, and resolve its incidents',
  }),
  silence: {
    method: 'post',
    path: '/api/silences',
    access: 'developer',
    linked: true,
    tag: 'silences',
    summary: 'Silence an alert',
    description: 'Replaces the silence with the same alert and subject.',
    headers: [ifMatch, idempotencyKey],
    body: { schema: 'SilenceBody', required: true },
    responses: writtenResponses('Silence'),
    errors: ['INVALID', 'PRECONDITION_FAILED', ...submitting],
  },
  deleteSilence: deletion('Silence', { linked: true, summary: 'End a silence' }),
} as const satisfies Spec;

export const alertRoutes: readonly Handler[] = [
  handleDeletion(alertSpec.deleteAlert, 'alert.delete'),
  handleDeletion(alertSpec.deleteSilence, 'silence.delete'),
  handleUpdate(alertSpec.silence, async ({ readBody }) => ({
    kind: 'silence.put',
    silence: await readBody(),
  })),
];
