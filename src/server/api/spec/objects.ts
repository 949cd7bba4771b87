// The routes of objects, and of what makes them: services, nodes, assignments, settings, manifests.

import { limits } from '../../../lib/limits.ts';
import { collectionOf, objectKinds, type ObjectKind } from '../../../model/kinds.ts';
import { logLevels } from '../../../protocol/agent/log-level.ts';
import type { SchemaName } from '../../../protocol/api/json-schemas.ts';
import { apiLimits } from '../limits.ts';
import { deletion } from './object-writes.ts';
import {
  at,
  consistency,
  countParameter,
  fieldSelector,
  flagParameter,
  fresh,
  idempotencyKey,
  ifMatch,
  ifNoneMatch,
  jsonResponse,
  knownTag,
  labelSelector,
  listResponse,
  objectResponse,
  paging,
  type Parameter,
  type Route,
  submitting,
  unavailable,
  unchangedResponse,
} from './route.ts';

export const logResponses: Route['responses'] = {
  200: {
    description: 'lines, as they come',
    content: { type: 'text/plain', schema: { type: 'string' } },
  },
};

export const selectingLines: readonly Parameter[] = [
  {
    name: 'since',
    description: 'lines from then on: how long ago, as 10m, or a time (RFC 3339)',
    schema: { type: 'string' },
  },
  { name: 'until', description: 'lines up to then; not with "follow"', schema: { type: 'string' } },
  {
    name: 'grep',
    description: 'lines with this text, or that match an expression between slashes',
    schema: { type: 'string', minLength: 1, maxLength: limits.logGrepChars },
  },
  flagParameter('ignoreCase', 'with "grep": upper and lower case are the same'),
  {
    name: 'level',
    description: 'JSON lines at least as serious, and lines that name no level',
    schema: { type: 'string', enum: logLevels },
  },
];

const readersOf = (kind: ObjectKind): Route['access'] =>
  kind === 'Token' ? 'admin' : kind === 'Secret' ? 'developer' : 'readonly';

/** A list of them, and one of them. */
function reads(kind: ObjectKind): readonly Route[] {
  const collection = collectionOf(kind);
  const path = `/api/${collection}`;
  const list: SchemaName = `${kind}List`;
  return [
    {
      method: 'get',
      path,
      access: readersOf(kind),
      tag: collection,
      summary: `List ${collection}`,
      query: [consistency, at, labelSelector, fieldSelector, ...paging],
      headers: [knownTag],
      responses: {
        200: fresh(listResponse(list, `${collection} in the order of their names, as of one index`)),
        304: fresh(unchangedResponse),
      },
      errors: ['EXPIRED', ...unavailable],
    },
    {
      method: 'get',
      path: `${path}/{name}`,
      access: readersOf(kind),
      tag: collection,
      summary: `Read one of the ${collection}`,
      query: [consistency, at],
      headers: [knownTag],
      responses: {
        200: fresh(objectResponse(kind, 'the object')),
        304: fresh(unchangedResponse),
      },
      errors: ['NOT_FOUND', 'EXPIRED', ...unavailable],
    },
  ];
}

const services: readonly Route[] = [
  deletion('Service', {
    summary: 'Delete a service',
    description: 'Its replicas are asked to stop in the same step.',
  }),
  {
    method: 'post',
    path: '/api/services/{name}/scale',
    access: 'developer',
    tag: 'services',
    summary: 'Set the number of replicas',
    headers: [ifMatch, idempotencyKey],
    body: { schema: 'ScaleBody', required: true },
    responses: { 200: objectResponse('Service', 'the service, as it is now wanted') },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
  },
  {
    method: 'post',
    path: '/api/services/{name}/move',
    access: 'developer',
    tag: 'services',
    summary: 'Move a replica to another node',
    description: 'Its replacement starts first. The replica stops once that is healthy.',
    headers: [ifMatch, idempotencyKey],
    body: { schema: 'MoveBody', required: true },
    responses: { 200: objectResponse('Service', 'the service') },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
  },
  {
    method: 'post',
    path: '/api/services/{name}/unbind',
    access: 'developer',
    tag: 'services',
    summary: 'Let a service leave the node that has its data',
    description: 'No data is copied or deleted.',
    headers: [ifMatch, idempotencyKey],
    body: { schema: 'UnbindBody', required: false },
    responses: { 200: objectResponse('Service', 'the service, with its bindings') },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
  },
  {
    method: 'get',
    path: '/api/services/{name}/revisions',
    access: 'readonly',
    tag: 'services',
    summary: 'List the revisions of a service',
    description: `The last ${limits.revisionsMax}, newest first.`,
    query: [consistency],
    responses: { 200: fresh(jsonResponse('RevisionList', 'what each asked for, and what became of it')) },
    errors: ['NOT_FOUND', ...unavailable],
  },
  {
    method: 'post',
    path: '/api/services/{name}/undo',
    access: 'developer',
    tag: 'services',
    summary: 'Go back to an earlier revision',
    description: 'It is run again as a new revision; how many replicas there are stays as it is.',
    headers: [ifMatch, idempotencyKey],
    body: { schema: 'UndoBody', required: false },
    responses: { 200: objectResponse('Service', 'the service, as it is now wanted') },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
  },
  {
    method: 'post',
    path: '/api/services/{name}/restart',
    access: 'developer',
    tag: 'services',
    summary: 'Replace every replica by a new one',
    description: 'The same spec as a new revision, rolled out as any other.',
    headers: [ifMatch, idempotencyKey],
    body: { schema: 'RestartBody', required: false },
    responses: { 200: objectResponse('Service', 'the service, as it is now wanted') },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
  },
  {
    method: 'post',
    path: '/api/services/{name}/stop',
    access: 'developer',
    tag: 'services',
    summary: 'Stop every replica',
    description: 'How many there are stays as it is, also through an apply, until the service is started.',
    headers: [ifMatch, idempotencyKey],
    body: { schema: 'StopBody', required: false },
    responses: { 200: objectResponse('Service', 'the service, as it is now wanted') },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
  },
  {
    method: 'post',
    path: '/api/services/{name}/start',
    access: 'developer',
    tag: 'services',
    summary: 'Run the replicas of a stopped service again',
    headers: [ifMatch, idempotencyKey],
    body: { schema: 'StartBody', required: false },
    responses: { 200: objectResponse('Service', 'the service, as it is now wanted') },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
  },
  {
    method: 'post',
    path: '/api/services/{name}/rollout',
    access: 'developer',
    tag: 'services',
    summary: 'Promote, abort, pause or resume a rollout',
    description: 'Refused with CONFLICT while no rollout is under way.',
    headers: [ifMatch, idempotencyKey],
    body: { schema: 'RolloutBody', required: true },
    responses: { 200: objectResponse('Service', 'the service, as it is now wanted') },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
  },
  {
    method: 'get',
    path: '/api/services/{name}/logs',
    access: 'readonly',
    tag: 'services',
    summary: 'Read what the replicas write',
    description:
      'Lines INDEX TIME LINE, or a JSON object a line for Accept: application/x-ndjson. A line of orion itself begins with [orion]; its object has "skipped" (a number of lines) or "missing" {node, since, isReplaced}.',
    query: [
      flagParameter('follow', 'go on with new lines'),
      flagParameter(
        'previous',
        'what earlier runs and replaced replicas wrote, also of a service that was deleted, as far as nodes keep it',
      ),
      flagParameter('access', 'what proxies answered for the service, in place of its output'),
      countParameter(
        'tail',
        `lines before the end to begin with, of each replica; absent: ${limits.logTailLines}, or ${limits.logTailLinesMax} if lines are selected`,
        limits.logTailLinesMax,
      ),
      countParameter('replica', 'only the replica of that index', limits.replicasMax),
      ...selectingLines,
    ],
    responses: logResponses,
    errors: ['NOT_FOUND', 'LEVEL_TOO_LOW', ...unavailable],
  },
  {
    method: 'get',
    path: '/api/services/{name}/tunnel',
    access: 'developer',
    tag: 'tunnels',
    summary: 'Run a program in a replica, copy its files, or connect with its ports',
    description: [
      'A WebSocket. Its first message is text: {kind: "exec", command, terminal?: {columns, rows, term}}, {kind: "forward", port},',
      '{kind: "read", path} or {kind: "write", path}. All others are binary; their first byte says what follows. To the node: 0 input',
      '(empty: its end), 3 the new size of the terminal, 4 a signal. From there: 1 output, 2 standard error, and last 5 the exit code or',
      '6 why there is none. docs/reference/http-api.md says more.',
    ].join(' '),
    query: [
      countParameter('replica', 'the replica of that index; absent: any that is ready', limits.replicasMax),
    ],
    responses: {
      200: {
        description: 'never: the answer is 101, and the WebSocket is open',
        content: { type: 'text/plain', schema: { type: 'string' } },
      },
    },
    errors: ['NOT_FOUND', 'CONFLICT', ...unavailable],
  },
];

const settings: readonly Route[] = [
  {
    method: 'put',
    path: '/api/settings/{name}',
    access: 'developer',
    tag: 'settings',
    summary: 'Write a setting',
    headers: [ifMatch, ifNoneMatch, idempotencyKey],
    body: { schema: 'SettingBody', required: true },
    responses: {
      200: objectResponse('Setting', 'the setting, changed'),
      201: objectResponse('Setting', 'the setting, made'),
    },
    // NOT_FOUND: a repeat of a request whose setting is gone since.
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
  },
  deletion('Setting', { summary: 'Delete a setting' }),
];

const nodes: readonly Route[] = [
  deletion('Node', { summary: 'Forget a node that is down' }, { access: 'admin', answer: 'it is forgotten' }),
  {
    method: 'get',
    path: '/api/nodes/{name}/loss',
    access: 'readonly',
    tag: 'nodes',
    summary: 'Plan the loss of a node',
    description: 'Where its replicas would be placed without it. Nothing is changed.',
    query: [consistency],
    responses: {
      200: fresh(jsonResponse('LossAnswer', 'each replica, with its new node or the reason why none fits')),
    },
    errors: ['NOT_FOUND', ...unavailable],
  },
  {
    method: 'get',
    path: '/api/rebalance',
    access: 'readonly',
    tag: 'nodes',
    summary: 'Plan moves of replicas that make nodes even',
    description: 'Nothing is changed. Make the first move, wait for its end, and plan anew.',
    query: [consistency],
    responses: { 200: fresh(jsonResponse('RebalanceAnswer', 'the moves, in order')) },
    errors: unavailable,
  },
  maintaining('cordon', {
    summary: 'Place no new replicas on a node',
    description: 'Those that it has stay.',
    body: { schema: 'CordonBody', required: false },
  }),
  maintaining('uncordon', {
    summary: 'Use a node again',
    description: 'It takes new replicas, and a drain ends.',
    body: { schema: 'CordonBody', required: false },
  }),
  maintaining('drain', {
    summary: 'Move the replicas of a node to other nodes',
    description: 'It takes no new ones until it is uncordoned. Its condition Drained tells how far it is.',
    body: { schema: 'DrainBody', required: false },
  }),
  maintaining('labels', {
    summary: 'Set and remove labels of a node',
    description: 'They stay when its agent registers again, and take precedence over the labels of that.',
    body: { schema: 'LabelsBody', required: true },
  }),
];

function maintaining(verb: string, about: Pick<Route, 'summary' | 'description' | 'body'>): Route {
  return {
    method: 'post',
    path: `/api/nodes/{name}/${verb}`,
    access: 'admin',
    tag: 'nodes',
    ...about,
    headers: [ifMatch, idempotencyKey],
    responses: { 200: objectResponse('Node', 'the node, as it is now wanted') },
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
  };
}

const manifests: readonly Route[] = [
  {
    method: 'post',
    path: '/api/apply',
    access: 'developer',
    tag: 'manifests',
    summary: 'Have the cluster want what manifests say',
    description:
      'All or nothing, in JSON or YAML. If-Match and If-None-Match go with one service, and without prune.',
    query: [
      flagParameter('dryRun', 'judge it, and write nothing'),
      flagParameter('prune', 'delete what their owners applied before and do not list any more'),
    ],
    headers: [ifMatch, ifNoneMatch, idempotencyKey],
    body: { schema: 'Manifests', required: true },
    responses: {
      200: jsonResponse('ApplyAnswer', 'what it would do (dryRun)'),
      202: jsonResponse('ApplyAnswer', 'it is committed; what runs follows'),
    },
    errors: ['INVALID', 'PRECONDITION_FAILED', 'MISSING_ARCHIVE', ...submitting],
  },
];

const operations: readonly Route[] = [
  {
    method: 'get',
    path: '/api/operations/{id}',
    access: 'readonly',
    tag: 'operations',
    summary: 'Ask how a write ended',
    description: 'After a 504 of it; the last 100,000 writes are remembered.',
    query: [consistency],
    responses: { 200: fresh(jsonResponse('Operation', 'it was applied, or refused')) },
    errors: ['NOT_FOUND', ...unavailable],
  },
  {
    method: 'get',
    path: '/api/audit',
    access: 'developer',
    tag: 'operations',
    summary: 'List the last writes of users',
    description: 'Applied and refused, newest first.',
    query: [
      consistency,
      countParameter('limit', `how many at once; absent: ${apiLimits.auditPage}`, apiLimits.auditPageMax),
      {
        name: 'continue',
        description: 'what the page before answered as that',
        schema: { type: 'string', pattern: '^[0-9]{1,15}$' },
      },
    ],
    responses: { 200: fresh(jsonResponse('AuditAnswer', 'a page of them')) },
    errors: unavailable,
  },
];

const routes: readonly Route[] = [deletion('Route', { summary: 'Delete a route' })];

/** Beside the reads, which every kind has. */
const others: Partial<Readonly<Record<ObjectKind, readonly Route[]>>> = {
  Service: services,
  Node: nodes,
  Setting: settings,
  Route: routes,
};

export const routesOfObjects: readonly Route[] = [
  ...objectKinds.flatMap((kind) => reads(kind).concat(others[kind] ?? [])),
  ...manifests,
  ...operations,
];
