// The routes of the cluster itself: members, health, metrics, and the API reference.
//
// A peer does not respond until it has loaded its state. It is ready when it has heard from a leader within the last second, and has
// applied what was committed at its first contact.

import { jsonResponse, type Route, type Spec, textResponse, unavailable, writing } from './route.ts';

export const memberSpec = {
  view: {
    method: 'get',
    path: '/api/cluster',
    access: 'readonly',
    linked: true,
    tag: 'cluster',
    summary: "Get this peer's view of the cluster",
    description: 'Served from local state, even without a leader.',
    responses: { 200: jsonResponse('ClusterView', 'as this peer sees it') },
    errors: [],
  },
  stats: {
    method: 'get',
    path: '/api/cluster/stats',
    access: 'readonly',
    linked: true,
    tag: 'cluster',
    summary: "Get the leader's statistics on peers and nodes",
    description: 'Disks, lag, load and builds: the data that a watch with stats=true sends every second.',
    responses: { 200: jsonResponse('LeaderStats', 'as the leader sees it') },
    errors: unavailable,
  },
  add: {
    method: 'post',
    path: '/api/cluster/peers',
    access: 'admin',
    grantsAccess: true,
    tag: 'cluster',
    summary: 'Add a peer',
    description:
      'It joins as a learner, and is promoted once it has caught up unless it was added as a permanent learner.',
    body: { schema: 'AddPeerBody', required: true },
    responses: { 202: jsonResponse('MembersAnswer', 'the peer joined as a learner') },
    errors: ['INVALID', 'ALREADY_MEMBER', 'REMOVED', 'CHANGE_IN_PROGRESS', 'CONFLICT', ...writing],
  },
  remove: {
    method: 'delete',
    path: '/api/cluster/peers/{id}',
    access: 'admin',
    tag: 'cluster',
    summary: 'Remove a peer permanently',
    description: 'Revokes the tokens of its machine. Refused if no admin token would remain.',
    responses: { 200: jsonResponse('MembersAnswer', 'the peer was removed') },
    errors: ['NOT_FOUND', 'CONFLICT', 'LAST_VOTER', 'QUORUM_AT_RISK', 'CHANGE_IN_PROGRESS', ...writing],
  },
  promote: {
    method: 'post',
    path: '/api/cluster/peers/{id}/promote',
    access: 'admin',
    tag: 'cluster',
    summary: 'Promote a learner to a voter',
    body: { schema: 'PromoteBody', required: false },
    responses: { 200: jsonResponse('MembersAnswer', 'it votes') },
    errors: ['NOT_FOUND', 'INVALID', 'ALREADY_MEMBER', 'LAGGING', 'CHANGE_IN_PROGRESS', ...writing],
  },
  transfer: {
    method: 'post',
    path: '/api/cluster/transfer',
    access: 'admin',
    tag: 'cluster',
    summary: 'Transfer leadership',
    body: { schema: 'TransferBody', required: false },
    responses: { 200: jsonResponse('TransferAnswer', 'another peer leads') },
    errors: ['NOT_FOUND', 'INVALID', 'CONFLICT', 'LAGGING', 'CHANGE_IN_PROGRESS', ...writing],
  },
  pause: {
    method: 'post',
    path: '/api/cluster/pause',
    access: 'admin',
    tag: 'cluster',
    summary: 'Pause the leader to test failover (leader only)',
    body: { schema: 'PauseBody', required: true },
    responses: { 202: jsonResponse('PauseAnswer', 'the leader pauses, and resumes automatically') },
    errors: ['INVALID', 'QUORUM_AT_RISK', 'NO_LEADER'],
  },
} as const satisfies Spec;

const live = (path: string): Route => ({
  method: 'get',
  path,
  access: 'public',
  tag: 'health',
  summary: 'Liveness check',
  responses: { 200: jsonResponse('LiveAnswer', 'it does') },
  errors: [],
  anyQuery: true,
});

const ready = (path: string): Route => ({
  method: 'get',
  path,
  access: 'public',
  tag: 'health',
  summary: 'Readiness check',
  responses: {
    200: jsonResponse('ReadyAnswer', 'it can'),
    503: jsonResponse('ReadyAnswer', 'not yet, and why'),
  },
  errors: [],
  anyQuery: true,
});

export const healthSpec = {
  health: live('/health'),
  livez: live('/livez'),
  ready: ready('/ready'),
  readyz: ready('/readyz'),
  metrics: {
    method: 'get',
    path: '/metrics',
    access: 'readonly',
    tag: 'health',
    summary: "This peer's figures, for Prometheus",
    responses: { 200: textResponse('in the text format of Prometheus') },
    errors: [],
  },
} as const satisfies Spec;

export const documentSpec = {
  openApi: {
    method: 'get',
    path: '/api/openapi.json',
    access: 'readonly',
    linked: true,
    tag: 'documents',
    summary: 'This document',
    responses: {
      200: { description: 'OpenAPI 3.1', content: { type: 'application/json', schema: { type: 'object' } } },
    },
    errors: [],
  },
  page: {
    method: 'get',
    path: '/api/docs',
    access: 'readonly',
    tag: 'documents',
    summary: 'This document, as a page',
    responses: { 200: { description: 'HTML', content: { type: 'text/html', schema: { type: 'string' } } } },
    errors: [],
  },
} as const satisfies Spec;
