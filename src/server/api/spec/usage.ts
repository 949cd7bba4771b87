// The routes of what replicas and nodes use.

import { jsonResponse, type Route, unavailable } from './route.ts';

/** NOT_FOUND also where the leader is of an earlier version. */
const errors = ['NOT_FOUND', ...unavailable] as const;

export const routesOfUsage: readonly Route[] = [
  {
    method: 'get',
    path: '/api/usage',
    access: 'readonly',
    tag: 'usage',
    summary: 'What replicas and nodes use now',
    description: 'Agents tell it every 5 seconds.',
    responses: { 200: jsonResponse('Usage', 'as the leader heard it last') },
    errors,
  },
  {
    method: 'get',
    path: '/api/services/{name}/usage',
    access: 'readonly',
    tag: 'usage',
    summary: 'What the replicas of a service used in the last 15 minutes',
    responses: { 200: jsonResponse('ServiceUsage', 'as the agents keep it') },
    errors,
  },
  {
    method: 'get',
    path: '/api/nodes/{name}/usage',
    access: 'readonly',
    tag: 'usage',
    summary: 'What a node used in the last 15 minutes',
    responses: { 200: jsonResponse('NodeHistory', 'as its agent keeps it') },
    errors,
  },
];
