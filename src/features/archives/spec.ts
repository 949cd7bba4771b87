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

const common = { access: 'developerOrAgent', tag: 'archives', errors: [] } as const;

export const archiveSpec = {
  list: {
    ...common,
    method: 'get',
    path: '/api/archives',
    linked: true,
    summary: 'List the archives on this peer',
    description: 'An agent gets only those that its node needs.',
    responses: { 200: jsonResponse('ArchiveList', 'complete and partial archives') },
  },
  status: {
    ...common,
    method: 'get',
    path: '/api/archives/{digest}',
    linked: true,
    summary: 'Get the status of an archive on this peer',
    responses: {
      200: jsonResponse('ArchiveStatus', 'whether it is complete, and the offset at which an upload resumes'),
    },
  },
  download: {
    ...common,
    method: 'get',
    path: '/api/archives/{digest}/content',
    linked: true,
    summary: 'Download an archive',
    description:
      'A tar file. Returns 503 while this peer is copying it from another peer. An agent gets only one that its node needs.',
    query: [size('offset', 'start offset in uncompressed bytes; default: 0')],
    responses: { 200: { description: 'the tar file from that offset', content } },
    errors: ['NOT_FOUND'],
  },
  upload: {
    ...common,
    method: 'put',
    path: '/api/archives/{digest}/content',
    linked: true,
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
    ...common,
    method: 'post',
    path: '/api/archives/{digest}/copies',
    linked: true,
    summary: 'Replicate an archive to a majority of the peers',
    description:
      'A manifest may refer to it once `copies` is at least `needed`. Repeat the request until then.',
    query: [total],
    responses: { 200: jsonResponse('ArchiveCopies', 'the progress after at most 2 s') },
  },
  fetch: {
    ...common,
    method: 'post',
    path: '/api/archives/{digest}/fetch',
    access: 'peer',
    summary: 'Make this peer copy an archive from another peer',
    query: [total],
    responses: { 200: jsonResponse('ArchiveStatus', 'the current status') },
  },
} as const satisfies Spec;
