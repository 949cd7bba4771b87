// The process of a static site that shares no host: serves a directory on PORT. Its argument is SiteOptions as JSON.

import type { SiteOptions } from './responses.ts';
import { serveSite } from './site-server.ts';

const site = JSON.parse(process.argv[2] ?? '{}') as SiteOptions;

const stopped = new Promise((resolve) => {
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const)
    process.once(signal, resolve);
});

process.exitCode = await serveSite(
  { site, port: Number(process.env['PORT']) },
  { print: (line) => void process.stderr.write(`${line}\n`), stopped },
);
