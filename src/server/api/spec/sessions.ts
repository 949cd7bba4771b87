// The routes of dashboard sessions.

import { jsonResponse, nothing, type Spec, writing } from './route.ts';

const common = { access: 'readonly', tag: 'tokens' } as const;

export const sessionSpec = {
  start: {
    ...common,
    method: 'post',
    path: '/api/session',
    summary: 'Start or renew a session of the dashboard',
    description:
      'A token or `Authorization: Link CODE` starts a session; its cookie or ticket renews it. The response sets the cookie. ' +
      'A cookie that was requested with the header `Orion-Cookie-Key` is valid only with the same value.',
    responses: { 200: jsonResponse('SessionAnswer', 'the session') },
    errors: writing,
  },
  end: {
    ...common,
    method: 'delete',
    path: '/api/session',
    summary: 'Log out',
    responses: { 204: nothing('no connected peer accepts the session any more') },
    errors: writing,
  },
  createLink: {
    ...common,
    method: 'post',
    path: '/api/session/links',
    summary: 'Make a single-use login link for the token of the caller',
    responses: { 200: jsonResponse('LoginLink', 'the link') },
    errors: [],
  },
} as const satisfies Spec;
