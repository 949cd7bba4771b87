// The routes of watches, and of the list from which a watch starts.

import { firstKinds } from '../../../model/kinds.ts';
import {
  consistency,
  fieldSelector,
  fresh,
  jsonResponse,
  labelSelector,
  type Route,
  textParameter,
  unavailable,
  versionParameter,
} from './route.ts';

const kind = textParameter('kind', `comma-separated kinds; *: all; default: ${firstKinds.join(', ')}`);

export const snapshotRoute = {
  method: 'get',
  path: '/api/objects',
  access: 'readonly',
  linked: true,
  tag: 'watch',
  summary: 'List the objects of several kinds',
  description:
    'Like a watch, it omits the objects that the caller may not read. It supports Accept-Encoding: gzip.',
  query: [kind, consistency],
  responses: { 200: fresh(jsonResponse('ObjectList', 'the objects, at one log index')) },
  errors: unavailable,
} as const satisfies Route;

export const watchRoute = {
  method: 'get',
  path: '/api/watch',
  access: 'readonly',
  linked: true,
  tag: 'watch',
  summary: 'Watch for changes',
  description: [
    'Server-sent events, or a WebSocket on the same route, each message a JSON text {event, id?, data}.',
    'change: {resourceVersion, changes: [{type: ADDED|MODIFIED|DELETED, object}]}, all changes of one log index.',
    'bookmark, first and then every 15 s: {resourceVersion}, up to which all changes have been sent.',
    "stats, each second: the leader's view of the cluster, disks and nodes. error, the last message: a problem document.",
  ].join(' '),
  query: [
    kind,
    versionParameter('from', 'send changes after this resourceVersion; default: changes from now on'),
    textParameter('cluster', 'id of the cluster that "from" refers to; any other cluster returns 410'),
    labelSelector,
    fieldSelector,
    {
      name: 'stats',
      description: "whether to send the leader's statistics, too; default: true",
      schema: { type: 'boolean' },
    },
  ],
  headers: [versionParameter('Last-Event-ID', 'the id of the last message received; overrides "from"')],
  responses: {
    200: {
      description: 'a stream of messages',
      content: { type: 'text/event-stream', schema: { type: 'string' } },
    },
  },
  errors: ['EXPIRED', ...unavailable],
} as const satisfies Route;
