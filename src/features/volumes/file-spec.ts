// The OpenAPI entries of the routes for single files of a volume.

import { limits } from '../../lib/limits.ts';
import { action } from '../../server/api/spec/object-writes.ts';
import {
  countParameter,
  jsonResponse,
  type Spec,
  textParameter,
  unavailable,
  upgradeResponses,
} from '../../server/api/spec/route.ts';

const reading = {
  method: 'get',
  access: 'developer',
  tag: 'volumes',
  errors: ['NOT_FOUND', 'INVALID', 'CONFLICT', ...unavailable],
} as const;

const path = textParameter('path', 'from the root of the volume, with names as they are listed');
const at = textParameter(
  'at',
  'the id of an entry of the history, or an RFC 3339 time; default: the live data',
);

export const fileSpec = {
  files: {
    ...reading,
    path: '/api/volumes/{name}/files',
    linked: true,
    summary: 'List a directory of a volume, or of an entry of its history',
    query: [path, at, textParameter('after', 'a name, or the `next` of the previous page')],
    responses: { 200: jsonResponse('VolumeFiles', 'one page') },
  },
  file: {
    ...reading,
    path: '/api/volumes/{name}/file',
    summary: 'Download a file or directory of a volume, or of an entry of its history',
    description: 'If the file is damaged or changes meanwhile, the response is cut off.',
    query: [
      path,
      at,
      textParameter('format', '`tar` for a directory, or without `path` for the whole volume'),
      textParameter('grant', 'takes the place of a token; POST /api/session/downloads adds it'),
    ],
    responses: {
      200: {
        description: 'its content',
        content: { type: 'application/octet-stream', schema: { type: 'string' } },
      },
    },
  },
  text: {
    ...reading,
    path: '/api/volumes/{name}/text',
    summary: 'Read a text file of a volume, to edit it',
    description: 'It must be UTF-8, and at most 1 MiB.',
    query: [path],
    responses: { 200: jsonResponse('VolumeText', 'its content and checksum') },
  },
  upload: {
    ...reading,
    path: '/api/volumes/{name}/upload',
    summary: 'Write a file into a volume',
    description:
      'A WebSocket. The first byte of each binary message gives its type. The client sends the content as 0, in messages of at most 128 KiB. Last comes 5 if the file is written, or 6 with the reason, which may begin with an error code and a colon. A replaced file becomes an entry of the history.',
    query: [
      path,
      countParameter('bytes', 'the size of the file; required', limits.copyBytesMax),
      textParameter(
        'replaces',
        'the SHA-256 that the present file must have, or `any`; default: there must be none',
      ),
    ],
    responses: upgradeResponses,
    errors: ['NOT_FOUND', 'INVALID', ...unavailable],
  },
  restorePath: action('Volume', 'path-restores', {
    linked: true,
    summary: 'Restore one file or directory while the services run',
    description:
      'Files that it replaces become an entry of the history, and files that were added since stay. It is refused while a program has a file at that path open for writing.',
    body: { schema: 'RestorePathBody', required: true },
    responses: { 202: jsonResponse('PathRestore', 'it has begun') },
  }),
  pathRestore: {
    ...reading,
    path: '/api/volumes/{name}/path-restores/{id}',
    linked: true,
    summary: 'Get the progress or result of the restore of a file or directory',
    description: 'A change of leader ends the restore, and the new leader does not know it.',
    responses: { 200: jsonResponse('PathRestore', 'its state') },
    errors: ['NOT_FOUND', ...unavailable],
  },
} as const satisfies Spec;
