// The routes of archives with the files of services.

import { jsonResponse, type Parameter, type Route } from '../../server/api/spec/route.ts';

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

export const archiveSpec: readonly Route[] = [
  {
    method: 'get',
    path: '/api/archives',
    access: 'developerOrAgent',
    tag: 'archives',
    summary: 'Which files of services this peer holds',
    responses: { 200: jsonResponse('ArchiveList', 'complete ones, and those that are on their way') },
    errors: [],
  },
  {
    method: 'get',
    path: '/api/archives/{digest}',
    access: 'developerOrAgent',
    tag: 'archives',
    summary: 'What this peer has of an archive',
    responses: { 200: jsonResponse('ArchiveStatus', 'whether it is complete, and where an upload goes on') },
    errors: [],
  },
  {
    method: 'get',
    path: '/api/archives/{digest}/content',
    access: 'developerOrAgent',
    tag: 'archives',
    summary: 'Download an archive',
    description: 'A tar file. 503 while this peer copies it from another one.',
    query: [size('offset', 'where to begin, in uncompressed bytes; absent: 0')],
    responses: { 200: { description: 'the tar file from there on', content } },
    errors: ['NOT_FOUND'],
  },
  {
    method: 'put',
    path: '/api/archives/{digest}/content',
    access: 'developer',
    tag: 'archives',
    summary: 'Upload an archive, or a piece of it',
    description: [
      'A tar file as application/octet-stream, also with Content-Encoding: gzip.',
      'When a request breaks off, the peer keeps the bytes that came.',
    ].join(' '),
    query: [size('offset', 'of the first byte of the body, at most what was received; absent: 0'), total],
    acceptsGzip: true,
    binaryBody: 'application/octet-stream',
    responses: { 200: jsonResponse('ArchiveStatus', 'what this peer has now') },
    errors: ['CONFLICT', 'INVALID', 'STORE_FULL'],
  },
  {
    method: 'post',
    path: '/api/archives/{digest}/copies',
    access: 'developer',
    tag: 'archives',
    summary: 'Have a majority of the peers copy an archive',
    description: 'A manifest may name it once `copies` is at least `needed`. Ask again until then.',
    query: [total],
    responses: { 200: jsonResponse('ArchiveCopies', 'how far that is, after at most 2 s') },
    errors: [],
  },
  {
    method: 'post',
    path: '/api/archives/{digest}/fetch',
    access: 'peer',
    tag: 'archives',
    summary: 'Have this peer copy an archive from another one',
    query: [total],
    responses: { 200: jsonResponse('ArchiveStatus', 'what it has now') },
    errors: [],
  },
];
