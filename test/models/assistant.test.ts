// `orion chat`, `ask`, `mcp` and explained alerts in a secure cluster, with llama-server and the official MCP client.
// Requests go to a follower, and the cluster has no route.

import { Client } from '@modelcontextprotocol/client';
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { startLocked, tokenFor } from '../e2e/locked.ts';
import { mainFile } from '../e2e/program.ts';
import { journey } from '../journey.ts';
import { startWebhook } from '../plugins/receivers.ts';
import { hasLlama, llamaService } from './rig.ts';

const password = randomBytes(16).toString('hex');
const apiKey = randomBytes(16).toString('hex');
const advice = 'Try: orion stop shop';

let cluster: Cluster;
let client: OrionClient;
let env: Record<string, string>;

const run = (...args: string[]): Promise<Outcome> => orion(args, env);

const apply = (name: string, spec: object): Promise<unknown> =>
  client.apply(JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec }), {
    format: 'json',
  });

const leaking = (name: string, script: string): object => ({
  name,
  path: cluster.directory,
  command: ['sh', '-c', script],
  env: { PASSWORD: '${secrets.password}' },
});

async function mcpClient(...flags: string[]): Promise<Client> {
  const mcp = new Client({ name: 'test', version: '1' });
  await mcp.connect(
    new StdioClientTransport({ command: process.execPath, args: [mainFile, 'mcp', ...flags], env }),
  );
  onTestFinished(() => mcp.close());
  return mcp;
}

async function call(mcp: Client, name: string, input: Record<string, unknown>): Promise<string> {
  const { content, isError } = await mcp.callTool({ name, arguments: input });
  const text = content.map((part) => (part.type === 'text' ? part.text : '')).join('');
  if (isError) throw new Error(text);
  return text;
}

/** Points `orion-ai` at a server of the test. The result waits for its next request. */
async function outsideServer(): Promise<() => Promise<[IncomingMessage, ServerResponse]>> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  await client.putSetting('orion-ai', `{ model: big, url: "http://127.0.0.1:${port}", secret: api-key }`);
  return () => once(server, 'request') as Promise<[IncomingMessage, ServerResponse]>;
}

const piece = (content: string): string =>
  `data: ${JSON.stringify({ choices: [{ delta: { content } }] })}\n\n`;

journey(
  'the assistant',
  (step) => {
    beforeAll(async () => {
      const locked = await startLocked({ peers: 3, agents: 1 });
      ({ cluster } = locked);
      await cluster.atHighestLevel();
      const access = { ca: locked.signer.certificate, token: await tokenFor(cluster, 'ann') };
      const peers = (await cluster.followers()).map(({ api }) => api);
      env = { ORION_TOKEN: access.token, ORION_CA: access.ca, ORION_PEERS: peers.join() };
      client = new OrionClient({ peers, ...access, deadlineMs: 60_000 });
      await client.putSecret('password', password);
      await client.putSecret('api-key', `${apiKey}\n`);
      await apply('home', {
        services: [
          llamaService(cluster.directory, 'adviser', { says: advice }),
          leaking(
            'shop',
            'seq -f %0300g 300; echo "login $PASSWORD"; printf %s "$PASSWORD" | base64; echo up; exec sleep 3600',
          ),
        ],
        jobs: [leaking('dump', 'echo "Error: rejected $PASSWORD"; exit 1')],
      });
      const { metadata } = await client.runJob('dump');
      await cluster.until(
        'the run has failed',
        async () => (await client.get('runs', metadata.name)).status.state === 'failed',
      );
      await cluster.until('shop has printed its secret', async () =>
        new RegExp(`${password}[^]*up`).test((await run('logs', 'shop')).stdout),
      );
      await cluster.untilRuns('adviser', 1);
      await cluster.until('the proxy runs', async () => (await client.get('nodes', 'node-1')).status.proxy);
    });
    afterAll(() => cluster.stop());

    step('chat takes a message from arguments, a pipe or a terminal', async () => {
      expect(await run('chat', 'adviser', 'Hello')).toEqual({
        exitCode: 0,
        stdout: `${advice}\n`,
        stderr: '',
      });
      const input = 'Hello\n\nAgain\n';
      expect((await orion(['chat', 'adviser'], env, {}, { input })).stdout).toBe(`${advice}\n`);
      const conversation = await orion(['chat', 'adviser'], env, {}, { input, isInputTerminal: true });
      expect(conversation.stdout).toBe(`${advice}\n${advice}\n`);
      expect((await run('chat', 'nobody', 'Hello')).stderr).toContain('There is no model "nobody"');
      expect((await run('chat', 'adviser', 'x'.repeat(20_000))).stderr).toMatch(/HTTP 400: .*context/);
    });

    step('the prompt has the masked output of a running service and of a finished run', async () => {
      const { stdout } = await run('ask', '--show-prompt', 'Is shop well?');
      expect(stdout).toContain('| login ***\n| ***\n| up\n');
      expect(stdout).toContain('| Error: rejected ***\n');
      expect(stdout).not.toContain(password);
    });

    step('ask prints a suggested command, and does not run it', async () => {
      expect((await run('ask', 'Is shop well?')).stderr).toContain('orion setting set orion-ai');
      await client.putSetting('orion-ai', '{ model: adviser, contextTokens: 1024 }');
      expect(await run('ask', 'Is shop well?')).toEqual({ exitCode: 0, stdout: `${advice}\n`, stderr: '' });
      expect((await client.get('services', 'shop')).spec.stopped).toBeUndefined();
    });

    step('an explanation follows an alert', async () => {
      const { url, accepted } = await startWebhook();
      await apply('watch', {
        channels: [{ name: 'hook', webhook: url }],
        alerts: [{ name: 'few', metric: 'service.readyReplicas', service: 'shop', below: 9, explain: true }],
      });
      await cluster.until('it is explained', () => accepted.some(({ body }) => body.includes(advice)));
      const messages = accepted.map(({ body }) => JSON.parse(body) as { alert: string });
      expect(messages.find(({ alert }) => alert === 'few')).toMatchObject({ state: 'firing' });
      expect(messages).toContainEqual(expect.objectContaining({ state: 'explained', explanation: advice }));
      expect((await run('describe', 'alert', 'few')).stdout).toContain(advice);
    });

    step('an outside server gets its key and no other secret, and its failures are reported', async () => {
      const next = await outsideServer();
      for (const [status, body, expected] of [
        [200, `${piece('Fine\x1b[8m')}data: [DONE]\n\n`, 'Fine\\u001b[8m\n'],
        [200, piece('Half'), 'not a complete stream'],
        [429, JSON.stringify({ error: { message: `${apiKey} is used up` } }), 'HTTP 429: *** is used up'],
      ] as const) {
        const asked = orion(['ask', 'Is shop well?'], env, {}, { isTerminal: true });
        const [request, response] = await next();
        expect([request.url, request.headers.authorization]).toEqual([
          '/v1/chat/completions',
          `Bearer ${apiKey}`,
        ]);
        const sent = await textOf(request);
        expect(sent).toContain('login ***');
        expect(sent).not.toContain(password);
        response.writeHead(status).end(body);
        const { exitCode, stdout, stderr } = await asked;
        expect(exitCode === 0 ? stdout : stderr).toContain(expected);
      }
    });

    step('a reply is streamed, and a client that leaves aborts the request', async () => {
      const next = await outsideServer();
      const pieces = client.assistant().chat({ messages: [{ role: 'user', content: 'Hello' }] });
      const first = pieces.next();
      const [, response] = await next();
      response.write(piece('One'));
      expect((await first).value).toBe('One');
      await Promise.all([once(response, 'close'), pieces.return()]);
    });

    step('roles keep their limits', async () => {
      const as = async (role: 'readonly' | 'developer'): Promise<typeof env> => ({
        ...env,
        ORION_TOKEN: (await client.createToken({ name: role, role })).token,
      });
      const [reader, developer] = [await as('readonly'), await as('developer')];
      const { stdout } = await orion(['ask', '--show-prompt', 'shop'], reader);
      expect(stdout).toContain('needs the role developer');
      expect(stdout).not.toContain('login');
      expect((await orion(['chat', 'adviser', 'Hello'], reader)).stderr).toContain('role developer');
      expect((await orion(['setting', 'set', 'orion-ai', 'model: a'], developer)).stderr).toContain('admin');
      expect((await orion(['secret', 'set', 'api-key', '--random'], developer)).stderr).toContain('admin');
    });

    const reads = [
      ['status', {}, 'few, firing'],
      ['get', { kind: 'Service', name: 'shop' }, 'spec.replicas: 1'],
      ['why', { name: 'job/dump' }, 'Error: rejected ***'],
      ['events', { name: 'shop' }, 'replica 0 of shop was placed'],
      ['logs', { name: 'shop', lines: 200 }, 'login ***'],
    ] as const;

    step('mcp only reads by default, with bounded and masked results', async () => {
      const mcp = await mcpClient();
      const { tools } = await mcp.listTools();
      expect(tools.map(({ name }) => name)).toEqual(reads.map(([name]) => name));
      for (const [name, input, expected] of reads) {
        const text = await call(mcp, name, input);
        expect(text).toContain(expected);
        expect(text).not.toContain(password);
        expect(text.length).toBeLessThan(10_000);
      }
      await expect(call(mcp, 'stop', { name: 'shop' })).rejects.toThrow('not found');
      await expect(call(mcp, 'why', { name: 'nothing' })).rejects.toThrow('no service or job');
      for (const kind of ['Secret', 'Token', 'Setting', 'Backup'])
        await expect(call(mcp, 'get', { kind })).rejects.toThrow('kind');
    });

    step('mcp --write adds tools, whose changes the audit attributes to it', async () => {
      const writes = [
        ['scale', { name: 'shop', replicas: 2 }, 'services/shop/scale'],
        ...['restart', 'stop', 'start', 'undo'].map(
          (verb) => [verb, { name: 'shop' }, `services/shop/${verb}`] as const,
        ),
        ['run', { name: 'dump' }, 'jobs/dump/run'],
        ...['cordon', 'drain', 'uncordon'].map(
          (verb) => [verb, { name: 'node-1' }, `nodes/node-1/${verb}`] as const,
        ),
        ['silence', { name: 'few', seconds: 60 }, 'silences'],
      ] as const;
      await apply('home', { services: [leaking('shop', 'exec sleep 3600')] }); // A revision to undo.
      const mcp = await mcpClient('--write');
      const { tools } = await mcp.listTools();
      expect(tools.map(({ name, annotations }) => [name, annotations?.readOnlyHint])).toEqual([
        ...reads.map(([name]) => [name, true]),
        ...writes.map(([name]) => [name, false]),
      ]);
      await expect(call(mcp, 'run', { name: 'dump', args: ['more'] })).rejects.toThrow('args');
      for (const [name, input] of writes) await call(mcp, name, input);
      const { items } = await client.audit();
      expect(items.filter(({ agent }) => agent === 'orion-mcp').toReversed()).toMatchObject(
        writes.map(([, , path]) => ({ actor: 'ann', path: `/api/${path}`, state: 'applied' })),
      );
    });
  },
  { skip: !hasLlama },
);
