// A web site on another port of the peers' host, as a service of the cluster may run one.

import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Page } from 'playwright-core';
import { onTestFinished } from 'vitest';

const answer: http.RequestListener = (_request, response) => response.end('another site');

/** Resolves with its URL. It runs until the test ends. */
export async function startSite(tls?: https.ServerOptions): Promise<string> {
  const site = tls === undefined ? http.createServer(answer) : https.createServer(tls, answer);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void site.close());
  return `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${(site.address() as AddressInfo).port}`;
}

/** Whether the page can read from the peer at `api`: with a request, and with a WebSocket. */
export const readsFrom = (page: Page, api: string): Promise<readonly boolean[]> =>
  page.evaluate(`Promise.all([
    fetch('${api}/api/services', { credentials: 'include' }).then(({ ok }) => ok, () => false),
    new Promise((resolve) => Object.assign(new WebSocket('${api.replace('http', 'ws')}/api/watch'), {
      onopen: ({ target }) => { target.close(); resolve(true); },
      onerror: () => resolve(false),
    })),
  ])`);
