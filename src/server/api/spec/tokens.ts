// The routes of access tokens.

import { deletion } from './object-writes.ts';
import { idempotencyKey, jsonResponse, type Route, submitting } from './route.ts';

export const routesOfTokens: readonly Route[] = [
  {
    method: 'post',
    path: '/api/tokens',
    access: 'admin',
    tag: 'tokens',
    summary: 'Create an access token',
    description: 'The answer is the only place that has the token itself.',
    headers: [idempotencyKey],
    body: { schema: 'TokenBody', required: true },
    responses: { 201: jsonResponse('NewToken', 'the token') },
    errors: ['INVALID', ...submitting],
  },
  deletion(
    'Token',
    { summary: 'Revoke an access token' },
    { access: 'admin', answer: 'no connected peer accepts it any more' },
  ),
  {
    method: 'get',
    path: '/api/whoami',
    access: 'readonly',
    tag: 'tokens',
    summary: 'Who the caller is, and with which role',
    responses: { 200: jsonResponse('WhoAmI', 'the caller; `anonymous` in an open cluster') },
    errors: [],
  },
];
