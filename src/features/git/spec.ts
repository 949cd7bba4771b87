// The OpenAPI entries of routes.ts.

import { deletion, replacement, update } from '../../server/api/spec/object-writes.ts';
import {
  jsonResponse,
  type NamedRoute,
  nothing,
  objectResponse,
  type Spec,
  submitting,
  textParameter,
  unavailable,
} from '../../server/api/spec/route.ts';

const command = (verb: string, summary: string): NamedRoute =>
  update('Repository', verb, {
    linked: true,
    summary,
    responses: { 200: objectResponse('Repository', 'the object was updated') },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', ...submitting],
  });

export const gitSpec = {
  put: replacement('Repository', 'RepositoryBody', {
    linked: true,
    summary: 'Follow a git repository',
    description: 'The body replaces all options. A paused repository stays paused.',
  }),
  delete: deletion('Repository', {
    linked: true,
    summary: 'Stop following a repository',
    description: 'Its services keep running, its previews stop, and all volumes stay.',
  }),
  pause: command('pause', 'Stop polling a repository'),
  resume: command('resume', 'Poll a paused repository again'),
  retry: {
    ...command('retry', 'Let the next poll try the failed commits again'),
    query: [
      textParameter(
        'accept',
        'the id in the failure of a commit that would empty values or replace mounts; allows these losses',
      ),
    ],
    errors: ['NOT_FOUND', 'CONFLICT', 'PRECONDITION_FAILED', ...submitting],
  },
  sync: {
    ...command('sync', 'Poll a repository now'),
    description: '`status.poll` is absent until that poll has ended.',
    headers: [],
    responses: { 202: nothing('the poll is due') },
    errors: ['NOT_FOUND', 'CONFLICT', ...unavailable],
  },
  plan: {
    ...command('plan', 'Plan the newest commit of a repository, without following it'),
    description:
      'A node fetches the commit and uploads its files. /api/deploy takes the manifests and values.',
    headers: [],
    body: { schema: 'RepositoryPlanBody', required: true },
    responses: { 200: jsonResponse('RepositoryPlan', 'what the commit would deploy') },
    errors: ['INVALID', 'CONFLICT', ...unavailable],
  },
  webhook: {
    method: 'post',
    path: '/hooks/git/{name}',
    access: 'public',
    tag: 'hooks',
    summary: 'Wake the poll of a repository',
    description: 'The body is ignored. Webhooks cause at most one poll per second.',
    anyHost: true,
    anyQuery: true,
    binaryBody: '*/*',
    responses: { 202: nothing('the poll is due, unless the repository is paused') },
    errors: ['NOT_FOUND', 'MALFORMED', ...unavailable],
  },
} as const satisfies Spec;
