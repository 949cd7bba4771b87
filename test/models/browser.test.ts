// The official client in Chromium calls llama-server through the gateway, from a page with another origin.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { freePort } from '../proxy/lab.ts';
import { gateways } from '../proxy/llm/gateways.ts';
import { hasChromium, launchBrowser } from '../web/browser.ts';
import { tinyGguf } from './gguf.ts';
import { hasLlama, llamaCommand, openaiClient, reply } from './rig.ts';

async function startLlama(): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'orion-browser-'));
  const [weights, port] = [join(directory, 'chat.gguf'), await freePort()];
  writeFileSync(weights, tinyGguf('I am chat'));
  const [program = '', ...args] = llamaCommand(weights, { port });
  const child = spawn(program, args, { stdio: 'ignore' });
  onTestFinished(() => {
    child.kill('SIGKILL');
    rmSync(directory, { recursive: true });
  });
  await until('it has loaded', () => reply(openaiClient(`http://127.0.0.1:${port}`), 'chat'));
  return port;
}

/** Serves an empty page, and the modules of the client. */
async function servePage(): Promise<number> {
  const server = createServer(({ url = '' }, response) => {
    if (!url.endsWith('.mjs')) response.setHeader('content-type', 'text/html').end();
    else
      response
        .setHeader('content-type', 'text/javascript')
        .end(readFileSync(join(projectRoot, 'node_modules/openai', url)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

const callsTo = (baseURL: string): string => `import('/index.mjs').then(({ OpenAI }) => {
  const client = new OpenAI({ baseURL: '${baseURL}', apiKey: 'none', maxRetries: 0, dangerouslyAllowBrowser: true });
  const request = { model: 'chat', messages: [{ role: 'user', content: 'Hello' }] };
  const calls = [
    client.models.list().then(({ data }) => data[0].id),
    client.chat.completions.stream(request).finalContent().then((text) => text.trim()),
    client.chat.completions.create(request).asResponse().then(({ headers }) => headers.get('orion-model')),
    client.chat.completions.create({ ...request, model: 'absent' }),
  ];
  return Promise.all(calls.map((call) => call.catch((error) => error.code ?? 'blocked')));
})`;

test.skipIf(!hasLlama || !hasChromium)(
  'only a page whose origin the route allows can use a model',
  async () => {
    const pagePort = await servePage();
    const headers = { 'Access-Control-Allow-Origin': `http://localhost:${pagePort}` };
    const { urlOf } = await gateways({ chat: { on: { near: { port: await startLlama() } } } }, { headers });
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    await page.goto(`http://localhost:${pagePort}/`);
    expect(await page.evaluate(callsTo(urlOf('/v1')))).toEqual([
      'chat',
      'I am chat',
      'chat',
      'model_not_found',
    ]);
    await page.goto(`http://127.0.0.1:${pagePort}/`);
    expect(await page.evaluate(callsTo(urlOf('/v1')))).toEqual(['blocked', 'blocked', 'blocked', 'blocked']);
  },
);
