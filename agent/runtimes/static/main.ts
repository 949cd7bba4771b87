// The process of a static site: serves a directory on PORT until it is stopped. Its argument is SiteOptions as JSON. It listens
// on loopback, behind published ports and routes (docs/guides/network.md).

import { createServer } from 'node:http';
import { messageOf } from '../../../src/lib/errors.ts';
import { isDeparture, Site, type SiteOptions } from './responses.ts';
import { SiteFiles } from './site-files.ts';

const options = JSON.parse(process.argv[2] ?? '{}') as SiteOptions;
const port = Number(process.env['PORT']);

/** Longer than proxies keep an idle connection. */
const keepAliveMs = 75_000;
/** Interval for closing idle connections during shutdown. */
const idlePollMs = 50;

/** Writes to the replica's log. */
const print = (line: string): void => void process.stderr.write(`${line}\n`);

const site = new Site(options);

const server = createServer({ keepAliveTimeout: keepAliveMs }, (request, response) => {
  site.answer(request, response).catch((error: unknown) => {
    if (isDeparture(error)) return;
    print(`${request.method} ${request.url}: ${messageOf(error)}`);
    if (response.headersSent) response.destroy();
    else
      response
        .writeHead(500, { 'content-type': 'text/plain; charset=utf-8' })
        .end('This file cannot be read.\n');
  });
});

function fail(message: string): void {
  print(message);
  process.exitCode = 1;
  server.close();
}

for (const signal of ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const) {
  process.once(signal, () => {
    server.close();
    setInterval(() => server.closeIdleConnections(), idlePollMs).unref(); // Also closes connections whose last response finishes later.
  });
}

server.on('error', (error) => fail(`the site cannot be served on port ${port}: ${error.message}`));

const { folder, fallback } = options;
const page =
  fallback === undefined ? undefined : await new SiteFiles(folder, fallback).open(fallback.split('/'));
await page?.handle.close();
if (fallback !== undefined && page === undefined)
  fail(`static.fallback: there is no file ${fallback} in ${folder}`);
else server.listen(port, '127.0.0.1', () => print(`serving ${folder} on port ${port}`));
