// The HTTP server of one site. It listens on loopback, behind published ports and routes (docs/guides/network.md).
//
// Missing scripts, styles and pictures get 404 even with a `fallback`. A file's `.br` or `.gz` neighbour is used if it exists.

import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { messageOf } from '../../../src/lib/errors.ts';
import { isDeparture, Site, type SiteOptions } from './responses.ts';
import { SiteFiles } from './site-files.ts';

/** Longer than proxies keep an idle connection. */
const keepAliveMs = 75_000;
/** Interval for closing idle connections during shutdown. */
const idlePollMs = 50;

export interface ServedSite {
  readonly site: SiteOptions;
  readonly port: number;
}

interface Control {
  /** Writes to the replica's log. */
  readonly print: (line: string) => void;
  /** Resolves when the site should stop. Responses in flight are completed. */
  readonly stopped: Promise<unknown>;
  /** Resolves when these should be aborted, too. */
  readonly killed?: Promise<unknown>;
}

/** Resolves with the replica's exit status. */
export async function serveSite(
  { site, port }: ServedSite,
  { print, stopped, killed }: Control,
): Promise<number> {
  const server = serverOf(new Site(site), print);
  try {
    await checkFallback(site);
    await once(server.listen(port, '127.0.0.1'), 'listening').catch((error: unknown) => {
      throw new Error(`the site cannot be served on port ${port}: ${messageOf(error)}`);
    });
  } catch (error) {
    print(messageOf(error));
    return 1;
  }
  server.on('error', (error) => print(`cannot accept a connection: ${error.message}`));
  print(`serving ${site.folder} on port ${port}`);
  await stopped;
  void killed?.then(() => server.closeAllConnections());
  const timer = setInterval(() => server.closeIdleConnections(), idlePollMs);
  await new Promise((resolve) => server.close(resolve));
  clearInterval(timer);
  return 0;
}

function serverOf(site: Site, print: Control['print']): Server {
  return createServer({ keepAliveTimeout: keepAliveMs }, (request, response) => {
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
}

async function checkFallback({ folder, fallback }: SiteOptions): Promise<void> {
  if (fallback === undefined) return;
  const page = await new SiteFiles(folder, fallback).open(fallback.split('/'));
  if (page === undefined) throw new Error(`static.fallback: there is no file ${fallback} in ${folder}`);
  await page.handle.close();
}
