// The OpenAPI entries of the routes that act on all volumes of an app.

import {
  idempotencyKey,
  jsonResponse,
  type Spec,
  submitting,
  unavailable,
} from '../../server/api/spec/route.ts';

const action = {
  method: 'post',
  access: 'developer',
  linked: true,
  tag: 'volumes',
  headers: [idempotencyKey],
  responses: { 202: jsonResponse('AppWork', 'it has begun') },
  errors: ['NOT_FOUND', 'INVALID', ...submitting],
} as const;

export const appVolumeSpec = {
  appHistory: {
    method: 'get',
    path: '/api/apps/{name}/volumes/history',
    access: 'readonly',
    linked: true,
    tag: 'volumes',
    summary: 'List the moments to which an app can be restored',
    description: 'Agents list the backups, which may take half a minute.',
    responses: { 200: jsonResponse('AppHistory', 'its history') },
    errors: ['NOT_FOUND', ...unavailable],
  },
  appBackup: {
    ...action,
    path: '/api/apps/{name}/volumes/backup',
    summary: 'Back up the volumes of an app now',
    description:
      'The backups of a group show one moment. Volumes without `backup` or without data are skipped.',
  },
  appTest: {
    ...action,
    path: '/api/apps/{name}/volumes/test',
    summary: 'Test the last backups of an app',
    description: 'Starts its services on the restored data, on a network of their own, and checks them.',
  },
  appRestore: {
    ...action,
    path: '/api/apps/{name}/volumes/restore',
    summary: 'Restore a group of volumes of an app to one moment',
    description:
      'One commit replaces all volumes, and the data that it replaces is kept. An incomplete moment is refused, unless it is partial and `partial` is set.',
    body: { schema: 'RestoreAppBody', required: false },
    responses: { 202: jsonResponse('AppRestoreStarted', 'it has begun') },
    errors: [...action.errors, 'CHOICE_REQUIRED'],
  },
} as const satisfies Spec;
