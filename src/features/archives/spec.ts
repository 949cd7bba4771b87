// The OpenAPI entries of the archive routes.

import { jsonResponse, type Parameter, type Spec } from '../../server/api/spec/route.ts';

const size = (name: string, description: string): Parameter => ({
  name,
  description,
  schema: { type: 'integer', minimum: 0 },
});

const total = size('bytes', 'size of the whole archive, uncompressed; required');
const content = {
  type: 'application/x-tar',
  schema: { type: 'string', format: 'binary' },
} as const;

export const archiveSpec = {
  list: {
    method: 'get',
    path: '/api/archives',
    access: 'developerOrAgent',
    linked: true,
    tag: 'archives',
    summary: 'List the archives on this peer',
    description: 'An agent gets only those that its node needs.',
    responses: { 200: jsonResponse('ArchiveList', 'complete and partial archives') },
    errors: [],
  },
  status: {
    method: 'get',
    path: '/api/archives/{digest}',
    access: 'developerOrAgent',
    linked: true,
    tag: 'archives',
    summary: 'Get the status of an archive on this peer',
    responses: {
      200: jsonResponse('ArchiveStatus', 'whether it is complete, and the offset at which an upload resumes'),
    },
    errors: [],
  },
  download: {
    method: 'get',
    path: '/api/archives/{digest}/content',
    access: 'developerOrAgent',
    linked: true,
    tag: 'archives',
    summary: 'Download an archive',
    description:
      'A tar file. Returns 503 while this peer is copying it from another peer. An agent gets only one that its node needs.',
    query: [size('offset', 'start offset in uncompressed bytes; default: 0')],
    responses: { 200: { description: 'the tar file from that offset', content } },
    errors: ['NOT_FOUND'],
  },
  upload: {
    method: 'put',
    path: '/api/archives/{digest}/content',
    access: 'developerOrAgent',
    linked: true,
    tag: 'archives',
    summary: 'Upload an archive, or a part of it',
    description: [
      'A tar file as application/octet-stream, also with Content-Encoding: gzip.',
      'If a request is interrupted, the peer keeps the bytes that it received.',
    ].join(' '),
    query: [
      size('offset', 'offset of the first byte of the body, at most the bytes received; default: 0'),
      total,
    ],
    acceptsGzip: true,
    binaryBody: 'application/octet-stream',
    responses: { 200: jsonResponse('ArchiveStatus', 'the status after the upload') },
    errors: ['CONFLICT', 'INVALID', 'STORE_FULL'],
  },
  replicate: {
    method: 'post',
    path: '/api/archives/{digest}/copies',
    access: 'developerOrAgent',
    linked: true,
    tag: 'archives',
    summary: 'Replicate an archive to a majority of the peers',
    description:
      'A manifest may refer to it once `copies` is at least `needed`. Repeat the request until then.',
    query: [total],
    responses: { 200: jsonResponse('ArchiveCopies', 'the progress after at most 2 s') },
    errors: [],
  },
  fetch: {
    method: 'post',
    path: '/api/archives/{digest}/fetch',
    access: 'peer',
    tag: 'archives',
    summary: 'Make this peer copy an archive from another peer',
    query: [total],
    responses: { 200: jsonResponse('ArchiveStatus', 'the current status') },
    errors: [],
  },
} as const satisfies Spec;
