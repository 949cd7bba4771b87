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
    summary: 'Get the current resource usage of replicas and nodes',
    description: 'Agents report it every 5 seconds.',
    responses: { 200: jsonResponse('Usage', 'the latest reports that the leader has received') },
    errors,
  },
  {
    method: 'get',
    path: '/api/services/{name}/usage',
    access: 'readonly',
    tag: 'usage',
    summary: 'Get the resource usage of a service in the last 15 minutes',
    responses: { 200: jsonResponse('ServiceUsage', 'the history that the agents keep') },
    errors,
  },
  {
    method: 'get',
    path: '/api/nodes/{name}/usage',
    access: 'readonly',
    tag: 'usage',
    summary: 'Get the resource usage of a node in the last 15 minutes',
    responses: { 200: jsonResponse('NodeHistory', 'the history that its agent keeps') },
    errors,
  },
];
