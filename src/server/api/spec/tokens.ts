// The routes of access tokens.

import { deletion } from './object-writes.ts';
import { idempotencyKey, jsonResponse, nothing, type Spec, submitting } from './route.ts';

export const tokenSpec = {
  create: {
    method: 'post',
    path: '/api/tokens',
    access: 'admin',
    tag: 'tokens',
    summary: 'Create an access token',
    description: 'The token itself is returned only in this response.',
    headers: [idempotencyKey],
    body: { schema: 'TokenBody', required: true },
    responses: { 201: jsonResponse('NewToken', 'the token') },
    errors: ['INVALID', ...submitting],
  },
  delete: deletion('Token', {
    access: 'admin',
    summary: 'Revoke an access token',
    responses: { 204: nothing('no connected peer accepts it any more') },
  }),
  whoami: {
    method: 'get',
    path: '/api/whoami',
    access: 'readonly',
    linked: true,
    tag: 'tokens',
    summary: 'Get the name and role of the caller',
    responses: { 200: jsonResponse('WhoAmI', 'the caller; `anonymous` in an insecure cluster') },
    errors: [],
  },
} as const satisfies Spec;
