// The route that requests the rehearsal of an app.

import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { idempotencyKey, jsonResponse, type Spec, submitting } from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';

export const rehearsalSpec = {
  rehearse: {
    access: 'developer',
    linked: true,
    tag: 'updates',
    method: 'post',
    path: '/api/apps/{name}/rehearse',
    summary: 'Run an app in isolation on the node that would take it over',
    description: 'It uses the copy and the images of that node. The app itself is not touched.',
    headers: [idempotencyKey],
    responses: { 202: jsonResponse('RehearsalStarted', 'it is requested') },
    errors: ['NOT_FOUND', ...submitting],
  },
} as const satisfies Spec;

export const rehearsalRoutes: readonly Handler[] = [
  handle(rehearsalSpec.rehearse, async ({ request, reply, params: { name }, commit }) => {
    const id = originOf(request).operation;
    await commit({ kind: 'rehearsal.start', name, id });
    return sendJson(reply, 202, { id });
  }),
];
