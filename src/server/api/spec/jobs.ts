// The routes of jobs and runs, beside the reads that every kind has.

import { limits } from '../../../lib/limits.ts';
import { deletion, update } from './object-writes.ts';
import { logResponses, selectingLines } from './objects.ts';
import {
  countParameter,
  flagParameter,
  idempotencyKey,
  ifMatch,
  type NamedRoute,
  objectResponse,
  type Spec,
  submitting,
  unavailable,
} from './route.ts';

const logs = (collection: 'jobs' | 'runs', summary: string, follow: string): NamedRoute => ({
  method: 'get',
  path: `/api/${collection}/{name}/logs`,
  access: 'readonly',
  linked: true,
  tag: collection,
  summary,
  description: 'Same format as service logs; INDEX is the task index.',
  query: [
    flagParameter('follow', follow),
    countParameter(
      'tail',
      `number of most recent lines to start with, per attempt; default: ${limits.logTailLines}`,
      limits.logTailLinesMax,
    ),
    countParameter('replica', 'only the task with this index', limits.replicasMax),
    ...selectingLines,
  ],
  responses: logResponses,
  errors: ['NOT_FOUND', ...unavailable],
});

export const jobSpec = {
  delete: deletion('Job', {
    linked: true,
    summary: 'Delete a job',
    description: 'Its runs are stopped, and deleted with their logs.',
  }),
  run: update('Job', 'run', {
    linked: true,
    summary: 'Start a run of a job',
    description: "The run is pending until a node has capacity, and the job's overlap permits it.",
    body: { schema: 'RunBody', required: false },
    responses: { 201: objectResponse('Run', 'the new run') },
  }),
  unbind: update('Job', 'unbind', {
    linked: true,
    summary: 'Unbind a job from the node that has its data',
    description: 'No data is copied or deleted.',
    body: { schema: 'UnbindBody', required: false },
    responses: { 200: objectResponse('Job', 'the job, with its bindings') },
  }),
  logs: logs('jobs', 'Read the output of the retained runs of a job', 'stream new lines and new runs'),
  cancelRun: {
    method: 'delete',
    path: '/api/runs/{name}',
    access: 'developer',
    linked: true,
    tag: 'runs',
    summary: 'Cancel a run',
    description:
      'Its state is cancelled once its processes have exited. CONFLICT if it has succeeded or failed.',
    headers: [ifMatch, idempotencyKey],
    responses: { 200: objectResponse('Run', 'the run') },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', ...submitting],
  },
  runLogs: logs('runs', 'Read the output of a run', 'stream new lines until the run ends'),
} as const satisfies Spec;
