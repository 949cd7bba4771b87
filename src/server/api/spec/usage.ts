// The routes of what replicas and nodes use.

import { usageRangeSchema } from '../../../protocol/agent/usage.ts';
import { jsonResponse, type Parameter, type Spec, unavailable } from './route.ts';

/** A leader of an earlier version also responds with NOT_FOUND. */
const common = {
  method: 'get',
  access: 'readonly',
  tag: 'usage',
  errors: ['NOT_FOUND', ...unavailable],
} as const;

const range: Parameter = {
  name: 'range',
  description: '15m in steps of 10 seconds, or 24h in steps of 5 minutes; default: 15m',
  schema: { type: 'string', enum: usageRangeSchema.options },
};

export const usageSpec = {
  now: {
    ...common,
    path: '/api/usage',
    linked: true,
    summary: 'Get the current resource usage of replicas and nodes',
    description: 'Agents report it every 5 seconds.',
    responses: { 200: jsonResponse('Usage', 'the latest reports that the leader has received') },
  },
  ofService: {
    ...common,
    path: '/api/services/{name}/usage',
    linked: true,
    summary: 'Get the resource usage of a service over time',
    query: [range],
    responses: { 200: jsonResponse('ServiceUsage', 'the history that the agents keep') },
  },
  ofNode: {
    ...common,
    path: '/api/nodes/{name}/usage',
    linked: true,
    summary: 'Get the resource usage of a node over time',
    query: [range],
    responses: { 200: jsonResponse('NodeHistory', 'the history that its agent keeps') },
  },
} as const satisfies Spec;
