// A peer that serves the dashboard, and answers the API from a recording.

import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { collectionOf, objectKinds } from '../../../src/model/kinds.ts';
import { projectRoot } from '../../e2e/program.ts';
import type { Recording } from './recording.ts';

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
};

/** Resolves with its URL. It ends with the test. */
export async function replay(recording: Recording): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  // Clients must not dial the recorded addresses.
  const peers = recording.stats.cluster.peers.map((peer) => Object.assign({}, peer, { api: url }));
  const stats = { ...recording.stats, cluster: { ...recording.stats.cluster, peers }, ageMs: 0 };
  const responses = responsesOf({ ...recording, stats });
  server.on('request', (request, response) => {
    const { pathname } = new URL(request.url ?? '', url);
    const file = join(projectRoot, 'dist/web', pathname === '/' ? 'index.html' : pathname);
    if (pathname === '/api/watch') sendStats(response, stats);
    else if (responses.has(pathname))
      response
        .writeHead(200, { 'content-type': 'application/json' })
        .end(JSON.stringify(responses.get(pathname)));
    else if (existsSync(file))
      response.writeHead(200, { 'content-type': types[extname(file)] ?? '' }).end(readFileSync(file));
    else response.writeHead(404).end();
  });
  return url;
}

function responsesOf({ stats, objects, apps, losses }: Recording): ReadonlyMap<string, unknown> {
  const list = (items: readonly object[]): object => ({
    items,
    resourceVersion: `${stats.cluster.appliedIndex}`,
  });
  return new Map<string, unknown>([
    ['/livez', {}],
    ['/api/session', { name: 'ann', role: 'admin', ticket: 'recorded' }],
    ['/api/whoami', { name: 'ann', role: 'admin' }],
    ['/api/security', { mode: 'locked' }],
    ['/api/cluster', stats.cluster],
    ['/api/cluster/stats', stats],
    ['/api/objects', list(objects)],
    ['/api/apps', { items: apps }],
    ...objectKinds.map(
      (kind) => [`/api/${collectionOf(kind)}`, list(objects.filter((one) => one.kind === kind))] as const,
    ),
    ...Object.entries(losses).map(([node, plan]) => [`/api/nodes/${node}/loss`, plan] as const),
  ]);
}

function sendStats(response: ServerResponse, stats: object): void {
  const send = (): boolean => response.write(`event: stats\ndata: ${JSON.stringify(stats)}\n\n`);
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  send();
  const timer = setInterval(send, 1_000);
  response.on('close', () => clearInterval(timer));
}
