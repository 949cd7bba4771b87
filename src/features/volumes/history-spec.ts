// The OpenAPI entries of the history, restores, imports and exports of volumes.

import { action } from '../../server/api/spec/object-writes.ts';
import {
  flagParameter,
  jsonResponse,
  nothing,
  type Spec,
  submitting,
  unavailable,
  upgradeResponses,
} from '../../server/api/spec/route.ts';
import { operationBegun } from './operation-routes.ts';

export const historySpec = {
  history: {
    method: 'get',
    path: '/api/volumes/{name}/history',
    access: 'readonly',
    linked: true,
    tag: 'volumes',
    summary: 'List the copies, backups and kept data of a volume',
    description: 'An agent lists the backups, which may take half a minute.',
    responses: { 200: jsonResponse('VolumeHistory', 'its history') },
    errors: ['NOT_FOUND', ...unavailable],
  },
  forget: {
    method: 'delete',
    path: '/api/volumes/{name}/history/{id}',
    access: 'developer',
    linked: true,
    tag: 'volumes',
    summary: 'Delete data that a node has kept or set aside',
    responses: { 204: nothing('it is deleted') },
    errors: ['NOT_FOUND', 'CONFLICT', 'OUTCOME_UNKNOWN', ...unavailable],
  },
  restore: action('Volume', 'restore', {
    linked: true,
    summary: 'Restore an entry of the history',
    description:
      'Its users stop only once the data is ready, and the data that it replaces is kept. A copy or kept data is restored on the node that has it, which then has the volume.',
    body: { schema: 'RestoreVolumeBody', required: false },
    responses: { 202: jsonResponse('RestoreStarted', 'it has begun') },
    errors: ['NOT_FOUND', 'INVALID', 'CHOICE_REQUIRED', ...submitting],
  }),
  import: action('Volume', 'import', {
    access: 'admin',
    summary: 'Fill a volume from a directory or a Docker volume',
    description:
      'Creates the volume if needed. It then belongs to the first manifest that lists it or writes to it.',
    body: { schema: 'ImportVolumeBody', required: true },
    responses: { 202: operationBegun },
  }),
  export: {
    method: 'get',
    path: '/api/volumes/{name}/export',
    access: 'developer',
    tag: 'volumes',
    summary: 'Export a volume as a tar file',
    description:
      'A WebSocket with binary messages from the node. Their first byte gives the type: 1 a part of the tar file, 2 progress as a line of JSON, and last 5 if the file is whole, or 6 why it is not.',
    query: [flagParameter('withExcluded', 'include its excluded paths; its services must be stopped')],
    responses: upgradeResponses,
    errors: ['NOT_FOUND', 'CONFLICT', ...unavailable],
  },
} as const satisfies Spec;
