// The process of a static site: serves a folder on PORT until it is asked to stop. Argument: SiteOptions as JSON.
// It listens on loopback: published ports and routes lead to it (docs/guides/network.md).

import { createServer } from 'node:http';
import { messageOf } from '../../../src/lib/errors.ts';
import { isDeparture, Site, type SiteOptions } from './responses.ts';
import { SiteFiles } from './site-files.ts';

const options = JSON.parse(process.argv[2] ?? '{}') as SiteOptions;
const port = Number(process.env['PORT']);

/** Longer than proxies keep a connection that nobody uses, in milliseconds. */
const keepAliveMs = 75_000;
/** While it stops, between two looks for connections that nobody uses any more, in milliseconds. */
const idleLookMs = 50;

/** In the log of the replica. */
const tell = (line: string): void => void process.stderr.write(`${line}\n`);

const site = new Site(options);

const server = createServer({ keepAliveTimeout: keepAliveMs }, (request, response) => {
  site.answer(request, response).catch((error: unknown) => {
    if (isDeparture(error)) return;
    tell(`${request.method} ${request.url}: ${messageOf(error)}`);
    if (response.headersSent) response.destroy();
    else
      response
        .writeHead(500, { 'content-type': 'text/plain; charset=utf-8' })
        .end('This file cannot be read.\n');
  });
});

function fail(message: string): void {
  tell(message);
  process.exitCode = 1;
  server.close();
}

for (const signal of ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const) {
  process.once(signal, () => {
    server.close();
    setInterval(() => server.closeIdleConnections(), idleLookMs).unref(); // Of a client whose last answer ends later, too.
  });
}

server.on('error', (error) => fail(`the site cannot be served on port ${port}: ${error.message}`));

const { folder, fallback } = options;
const page =
  fallback === undefined ? undefined : await new SiteFiles(folder, fallback).open(fallback.split('/'));
await page?.handle.close();
if (fallback !== undefined && page === undefined)
  fail(`static.fallback: there is no file ${fallback} in ${folder}`);
else server.listen(port, '127.0.0.1', () => tell(`serving ${folder} on port ${port}`));
