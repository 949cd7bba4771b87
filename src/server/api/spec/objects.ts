// The routes of objects, and of what makes them: services, nodes, assignments, settings, manifests.

import { limits } from '../../../lib/limits.ts';
import { collectionOf, objectKinds, type ObjectKind } from '../../../model/kinds.ts';
import { logLevels } from '../../../protocol/agent/log-level.ts';
import { apiLimits } from '../limits.ts';
import { isLinkedKind, readerOf } from '../resources/visible.ts';
import { deletion, replacement, update } from './object-writes.ts';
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
  type NamedRoute,
  nothing,
  objectResponse,
  paging,
  type Parameter,
  type Route,
  type Spec,
  submitting,
  textParameter,
  textResponse,
  unavailable,
  unchangedResponse,
  upgradeResponses,
  versionParameter,
} from './route.ts';

export const logResponses: Route['responses'] = { 200: textResponse('a stream of lines') };

export const selectingLines: readonly Parameter[] = [
  textParameter('since', 'only lines since this time: a duration such as 10m, or a timestamp (RFC 3339)'),
  textParameter('until', 'only lines up to this time; not with "follow"'),
  {
    name: 'grep',
    description: 'lines with this text, or that match an expression between slashes',
    schema: { type: 'string', minLength: 1, maxLength: limits.logGrepChars },
  },
  flagParameter('ignoreCase', 'with "grep": ignore case'),
  {
    name: 'level',
    description: 'only JSON lines of at least this severity, and lines without a level',
    schema: { type: 'string', enum: logLevels },
  },
];

interface Reads {
  readonly kind: ObjectKind;
  readonly list: Route;
  readonly one: NamedRoute;
}

export const readSpecs: readonly Reads[] = objectKinds.map(describeReads);

function describeReads(kind: ObjectKind): Reads {
  const collection = collectionOf(kind);
  const path = `/api/${collection}`;
  const common = {
    method: 'get',
    access: readerOf(kind),
    ...(isLinkedKind(kind) && { linked: true as const }),
    tag: collection,
  } as const;
  return {
    kind,
    list: {
      ...common,
      path,
      summary: `List ${collection}`,
      query: [consistency, at, labelSelector, fieldSelector, ...paging],
      headers: [knownTag],
      responses: {
        200: fresh(listResponse(`${kind}List`, `${collection} sorted by name, at one log index`)),
        304: fresh(unchangedResponse),
      },
      errors: ['EXPIRED', ...unavailable],
    },
    one: {
      ...common,
      path: `${path}/{name}`,
      summary: `Read one of the ${collection}`,
      query: [consistency, at],
      headers: [knownTag],
      responses: {
        200: fresh(objectResponse(kind, 'the object')),
        304: fresh(unchangedResponse),
      },
      errors: ['NOT_FOUND', 'EXPIRED', ...unavailable],
    },
  };
}

/** Of a route that may start an earlier version. */
const returningErrors = [
  'NOT_FOUND',
  'PRECONDITION_FAILED',
  'INVALID',
  'CHOICE_REQUIRED',
  ...submitting,
] as const;

export const serviceSpec = {
  delete: deletion('Service', {
    linked: true,
    summary: 'Delete a service',
    description: 'Its replicas are asked to stop in the same step.',
  }),
  scale: update('Service', 'scale', {
    linked: true,
    summary: 'Set the number of replicas',
    body: { schema: 'ScaleBody', required: true },
  }),
  move: update('Service', 'move', {
    linked: true,
    summary: 'Move a replica to another node',
    description: 'Its replacement starts first. The replica stops once that is healthy.',
    body: { schema: 'MoveBody', required: true },
    responses: { 200: objectResponse('Service', 'the service') },
  }),
  unbind: update('Service', 'unbind', {
    linked: true,
    summary: 'Unbind a service from the node that has its data',
    description: 'No data is copied or deleted.',
    body: { schema: 'UnbindBody', required: false },
    responses: { 200: objectResponse('Service', 'the service, with its bindings') },
  }),
  revisions: {
    method: 'get',
    path: '/api/services/{name}/revisions',
    access: 'readonly',
    linked: true,
    tag: 'services',
    summary: 'List the revisions of a service',
    description: `The last ${limits.revisionsMax}, newest first.`,
    query: [consistency],
    responses: { 200: fresh(jsonResponse('RevisionList', 'the spec and the outcome of each revision')) },
    errors: ['NOT_FOUND', ...unavailable],
  },
  undo: update('Service', 'undo', {
    linked: true,
    summary: 'Roll back to an earlier revision',
    description: 'Its spec is rolled out as a new revision. The replica count is unchanged.',
    body: { schema: 'UndoBody', required: false },
    errors: returningErrors,
  }),
  restart: update('Service', 'restart', {
    linked: true,
    summary: 'Restart every replica',
    description: 'Rolls out the same spec as a new revision.',
    body: { schema: 'RestartBody', required: false },
  }),
  stop: update('Service', 'stop', {
    linked: true,
    summary: 'Stop every replica',
    description:
      'The replica count is kept. The service stays stopped, even after an apply, until it is started.',
    body: { schema: 'StopBody', required: false },
  }),
  start: update('Service', 'start', {
    linked: true,
    summary: 'Start a stopped service',
    body: { schema: 'StartBody', required: false },
  }),
  rollout: update('Service', 'rollout', {
    linked: true,
    summary: 'Promote, abort, pause or resume a rollout',
    description: 'Fails with CONFLICT if no rollout is in progress.',
    body: { schema: 'RolloutBody', required: true },
    errors: returningErrors,
  }),
  logs: {
    method: 'get',
    path: '/api/services/{name}/logs',
    access: 'readonly',
    linked: true,
    tag: 'services',
    summary: 'Read the logs of a service',
    description:
      'Lines INDEX TIME LINE, or one JSON object per line with Accept: application/x-ndjson. A line of orion itself begins with [orion]; its object has "skipped" (a number of lines) or "missing" {node, since, isReplaced}.',
    query: [
      flagParameter('follow', 'stream new lines'),
      flagParameter(
        'previous',
        'logs of earlier runs, replaced replicas and deleted services, as far as nodes retain them',
      ),
      flagParameter('access', 'the proxies’ access log for the service, instead of its output'),
      countParameter('revision', 'only the replicas of this revision', limits.logRevisionMax),
      countParameter(
        'tail',
        `number of most recent lines to start with, per replica; default: ${limits.logTailLines}, or ${limits.logTailLinesMax} if lines are selected`,
        limits.logTailLinesMax,
      ),
      countParameter('replica', 'only the replica with this index', limits.replicasMax),
      ...selectingLines,
    ],
    responses: logResponses,
    errors: ['NOT_FOUND', ...unavailable],
  },
  appLogs: {
    method: 'get',
    path: '/api/apps/{name}/logs',
    access: 'readonly',
    linked: true,
    tag: 'apps',
    summary: 'Read the logs of all services and jobs of an app',
    description:
      'Lines SOURCE/INDEX TIME LINE in time order, or JSON objects with "source". A note replaces each log that the caller may not read.',
    query: [
      flagParameter('follow', 'stream new lines, also of new members'),
      flagParameter(
        'previous',
        'earlier runs and replaced replicas of its services, and the runs of its jobs',
      ),
      countParameter('tail', 'as for a service', limits.logTailLinesMax),
      ...selectingLines,
    ],
    responses: logResponses,
    errors: ['NOT_FOUND', ...unavailable],
  },
} as const satisfies Spec;

export const tunnelSpec = {
  replica: {
    method: 'get',
    path: '/api/services/{name}/tunnel',
    access: 'developer',
    linked: true,
    tag: 'tunnels',
    summary: 'Run a program in a replica, copy its files, or connect to its ports',
    description: [
      'A WebSocket. Its first message is text: {kind: "exec", command, terminal?: {columns, rows, term}}, {kind: "forward", port},',
      '{kind: "read", path} or {kind: "write", path}. All others are binary; their first byte gives the type. To the node: 0 input',
      '(empty: end of input), 3 the new size of the terminal, 4 a signal. From the node: 1 output, 2 standard error, and last 5 the exit code or',
      '6 why there is none. See docs/reference/http-api/services.md.',
    ].join(' '),
    query: [
      countParameter('replica', 'the index of the replica; default: any ready replica', limits.replicasMax),
    ],
    responses: upgradeResponses,
    errors: ['NOT_FOUND', 'CONFLICT', ...unavailable],
  },
} as const satisfies Spec;

export const settingSpec = {
  put: replacement('Setting', 'SettingBody', {
    linked: true,
    summary: 'Write a setting',
    responses: {
      200: objectResponse('Setting', 'the setting, changed'),
      201: objectResponse('Setting', 'the setting, made'),
    },
    // NOT_FOUND: a repeat of a request whose setting is gone since.
    errors: ['NOT_FOUND', 'PRECONDITION_FAILED', 'INVALID', ...submitting],
  }),
  delete: deletion('Setting', { linked: true, summary: 'Delete a setting' }),
  isolation: {
    method: 'get',
    path: '/api/isolation',
    access: 'readonly',
    linked: true,
    tag: 'settings',
    summary: 'List the effects of strict isolation',
    description: 'It also works before the setting `orion-isolation` is `strict`. Nothing is changed.',
    query: [consistency],
    responses: { 200: fresh(jsonResponse('Isolation', 'the effects')) },
    errors: [...unavailable],
  },
} as const satisfies Spec;

export const nodeSpec = {
  delete: deletion('Node', {
    access: 'admin',
    summary: 'Delete a node, and revoke the credentials of its agent',
    query: [
      flagParameter(
        'force',
        'delete it even if it has volumes or is not down; one that has replicas or volumes stays with `status.removing` until its leases have ended and it is down',
      ),
    ],
    responses: { 204: nothing('the node was deleted') },
  }),
  loss: {
    method: 'get',
    path: '/api/nodes/{name}/loss',
    access: 'readonly',
    linked: true,
    tag: 'nodes',
    summary: 'Plan the loss of a node',
    description: 'Where its replicas would be placed without it. Nothing is changed.',
    query: [consistency],
    responses: {
      200: fresh(jsonResponse('LossAnswer', 'each replica, with its new node or the reason why none fits')),
    },
    errors: ['NOT_FOUND', ...unavailable],
  },
  rebalance: {
    method: 'get',
    path: '/api/rebalance',
    access: 'readonly',
    linked: true,
    tag: 'nodes',
    summary: 'Plan moves of replicas that balance the nodes',
    description:
      'Nothing is changed. Post its `moves` to this path, or make the first move, wait for it to finish, and plan again.',
    query: [consistency],
    responses: { 200: fresh(jsonResponse('RebalanceAnswer', 'the moves, in order')) },
    errors: unavailable,
  },
  cordon: update('Node', 'cordon', {
    access: 'admin',
    summary: 'Cordon a node',
    description: 'No new replicas are placed on it. Its current replicas stay.',
    body: { schema: 'CordonBody', required: false },
  }),
  uncordon: update('Node', 'uncordon', {
    access: 'admin',
    summary: 'Uncordon a node',
    description: 'It accepts new replicas again, and any drain stops.',
    body: { schema: 'CordonBody', required: false },
  }),
  drain: update('Node', 'drain', {
    access: 'admin',
    summary: 'Move the replicas of a node to other nodes',
    description:
      'It accepts no new replicas until it is uncordoned. Its Drained condition shows the progress. Without `force`, returns 409 if the quorum needs its machine.',
    body: { schema: 'DrainBody', required: false },
  }),
  trust: update('Node', 'trust', {
    access: 'admin',
    summary: 'Trust a node',
    description:
      'It may then fetch and plan followed repositories that have credentials or the role admin, and build images of privileged services.',
    body: { schema: 'CordonBody', required: false },
  }),
  untrust: update('Node', 'untrust', {
    access: 'admin',
    summary: 'Stop trusting a node',
    description: 'This also overrides the default for a voter.',
    body: { schema: 'CordonBody', required: false },
  }),
  witness: update('Node', 'witness', {
    access: 'admin',
    summary: 'Make a node a witness',
    description: 'It then only votes. A node with replicas, volumes or copies is drained first.',
    body: { schema: 'CordonBody', required: false },
  }),
  unwitness: update('Node', 'unwitness', {
    access: 'admin',
    summary: 'Let a witness take work and data',
    description: 'This also ends the drain of a node that is to become a witness.',
    body: { schema: 'CordonBody', required: false },
  }),
  labels: update('Node', 'labels', {
    access: 'admin',
    summary: 'Set and remove labels of a node',
    description:
      'They stay when its agent registers again, and take precedence over the labels of the agent.',
    body: { schema: 'LabelsBody', required: true },
  }),
} as const satisfies Spec;

const apply = {
  method: 'post',
  path: '/api/apply',
  access: 'developer',
  linked: true,
  tag: 'manifests',
  summary: 'Apply manifests',
  description:
    'All or nothing, in JSON or YAML. If-Match and If-None-Match require a single service, job or route, and cannot be combined with prune.',
  query: [
    flagParameter('dryRun', 'validate and plan without writing'),
    flagParameter('prune', 'delete objects that the same owners applied earlier and no longer list'),
    textParameter(
      'bindTo',
      'the node that has the writable directories of services and jobs that are not bound yet',
    ),
  ],
  headers: [ifMatch, ifNoneMatch, idempotencyKey],
  body: { schema: 'Manifests', required: true },
  responses: {
    200: jsonResponse('ApplyAnswer', 'the planned changes (dryRun)'),
    202: jsonResponse('ApplyAnswer', 'committed; replicas are updated asynchronously'),
  },
  errors: ['INVALID', 'PRECONDITION_FAILED', 'MISSING_ARCHIVE', ...submitting],
} as const satisfies Route;

export const manifestSpec = {
  apply,
  deploy: {
    ...apply,
    path: '/api/deploy',
    summary: 'Apply manifests together with their secrets and settings',
    description: 'As /api/apply. A dry run or a refusal stores no value.',
    body: { schema: 'DeployBody', required: true },
  },
} as const satisfies Spec;

export const operationSpec = {
  get: {
    method: 'get',
    path: '/api/operations/{id}',
    access: 'readonly',
    linked: true,
    tag: 'operations',
    summary: 'Get the outcome of a write',
    description: 'Use it after a 504. The outcomes of the last 100,000 writes are remembered.',
    query: [consistency],
    responses: { 200: fresh(jsonResponse('Operation', 'the write was applied or rejected')) },
    errors: ['NOT_FOUND', ...unavailable],
  },
  audit: {
    method: 'get',
    path: '/api/audit',
    access: 'developer',
    linked: true,
    tag: 'operations',
    summary: 'List recent writes by users',
    description: 'Applied and refused, newest first.',
    query: [
      consistency,
      countParameter('limit', `page size; default: ${apiLimits.auditPage}`, apiLimits.auditPageMax),
      versionParameter('continue', 'the continue value of the previous page'),
    ],
    responses: { 200: fresh(jsonResponse('AuditAnswer', 'one page of operations')) },
    errors: unavailable,
  },
} as const satisfies Spec;

export const routeSpec = {
  delete: deletion('Route', { linked: true, summary: 'Delete a route' }),
} as const satisfies Spec;

/** The OpenAPI document lists these after the reads of their kind. */
const specsByKind: Partial<Readonly<Record<ObjectKind, Spec>>> = {
  Service: { ...serviceSpec, ...tunnelSpec },
  Node: nodeSpec,
  Setting: settingSpec,
  Route: routeSpec,
};

export const objectSpecs: readonly Spec[] = [
  ...readSpecs.flatMap(({ kind, list, one }) => [{ list, one }, specsByKind[kind] ?? {}]),
  manifestSpec,
  operationSpec,
];
