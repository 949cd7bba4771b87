// Keys, their limits and their usage in a secure cluster, with llama-server, the OpenAI client and Chromium.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { OpenAI, APIError } from 'openai';
import { afterAll, beforeAll, expect } from 'vitest';
import { proxyLogOf, proxySocket } from '../../agent/network/proxy-socket.ts';
import type { ModelUsage, UsageCounts } from '../../src/features/llm/schema.ts';
import { objectSchemas } from '../../src/model/objects.ts';
import { dayOf } from '../../src/model/services/usage-counts.ts';
import { orion } from '../cli/terminal.ts';
import { request } from '../e2e/http.ts';
import { killProxy } from '../e2e/leftovers.ts';
import { journey } from '../journey.ts';
import { button, hasChromium, screenDefects, see, visit } from '../web/browser.ts';
import { startRig, type TaskRig } from '../web/tasks/rig.ts';
import { hasLlama, llamaService, openaiClient, reply } from './rig.ts';

const model = 'keyed';
const prompt = 'my-private-diary';
const chat = { model, messages: [{ role: 'user' as const, content: prompt }] };

const failureOf = (pending: Promise<unknown>): Promise<APIError | undefined> =>
  pending.then(
    () => undefined,
    (error: APIError) => error,
  );

journey(
  'keys of models (needs llama-server and chromium)',
  (step) => {
    let rig: TaskRig;
    let origin: string;
    let notes: OpenAI;

    async function cli(line: string): Promise<string> {
      const outcome = await rig.orion.cli(...line.split(' '));
      expect(outcome).toMatchObject({ exitCode: 0 });
      return outcome.stdout.trim();
    }

    async function connect(key: string): Promise<OpenAI> {
      const client = openaiClient(origin, key);
      await rig.orion.cluster.until('the proxy accepts the key', () => client.models.list());
      return client;
    }

    const newKey = async (flags: string): Promise<OpenAI> =>
      connect(await cli(`token create --role model ${flags}`));

    const untilRefused = (client: OpenAI): Promise<boolean> =>
      rig.orion.cluster.until(
        'the proxy refuses the key',
        async () => (await failureOf(client.models.list()))?.status === 401,
      );

    const usageOf = (key: string, requests: number): Promise<UsageCounts> =>
      rig.orion.cluster.until(`${key} has ${requests} requests`, async () => {
        const usage = (await rig.orion.cluster.list<ModelUsage>('modelusages')).find(
          ({ spec }) => spec.key === key,
        );
        const { total } = objectSchemas.ModelUsage.parse(usage).status;
        return total.requests === requests && total;
      });

    beforeAll(async () => {
      rig = await startRig();
      origin = `http://127.0.0.1:${rig.ports.http}`;
      const { cluster } = rig.orion;
      await rig.orion.apply('ai', [], {
        services: [
          llamaService(cluster.directory, model),
          { name: 'other', model: { names: ['org/Other:8b'], url: `${origin}/unused` } },
        ],
        routes: [
          { name: 'ai', models: '*' },
          { name: 'open', host: 'localhost', models: '*', public: true },
        ],
      });
      await cluster.untilRuns(model, 1);
      notes = await newKey(`--name notes --models ${model}`);
    });
    afterAll(() => rig?.stop());

    step('a route needs a key unless it is public, and a key sees only its models', async () => {
      expect((await request(`${origin}/v1/models`)).status).toBe(401);
      await expect(reply(openaiClient(origin), model, prompt)).rejects.toMatchObject({
        code: 'invalid_api_key',
      });
      expect(await reply(openaiClient(`http://localhost:${rig.ports.http}`), model)).toBe('I am keyed');
      await usageOf('(public)', 1);
      expect((await notes.models.list()).data).toMatchObject([{ id: model }]);
      await expect(reply(notes, 'org/Other:8b', prompt)).rejects.toMatchObject({ status: 404 });
    });

    step.for(['whoami', 'get services', 'logs keyed', 'token create --role admin'])(
      'the API refuses a key: %s',
      async (line) => {
        const { stderr } = await orion(line.split(' '), { ...rig.orion.env, ORION_TOKEN: notes.apiKey! });
        expect(stderr).toContain('has the role model');
      },
    );

    step.for([
      [{ role: 'admin', tokensPerDay: 5 }, 'tokensPerDay'],
      [{ role: 'model', requestsPerMinute: 0.5 }, 'requestsPerMinute'],
    ] as const)('the API refuses the limits %j', async ([fields, path]) => {
      await expect(rig.orion.client.createToken({ name: 'bad', ...fields })).rejects.toMatchObject({
        issues: [{ path }],
      });
    });

    step(
      "the usage of chats, streams and embeddings equals the server's, in the CLI and the metrics",
      async ({ skip }) => {
        const day = dayOf(Date.now());
        const { usage } = await notes.chat.completions.create(chat);
        for await (const chunk of await notes.chat.completions.create({ ...chat, stream: true }))
          expect(chunk.choices).toHaveLength(1);
        const embedded = await notes.embeddings.create({ model, input: prompt });
        const inputTokens = 2 * usage!.prompt_tokens + embedded.usage.prompt_tokens;
        const outputTokens = 2 * usage!.completion_tokens;
        expect(await usageOf('notes', 3)).toEqual({ requests: 3, limited: 0, inputTokens, outputTokens });
        const { body } = await rig.orion.cluster.get<string>('/metrics/cluster');
        expect(body).toContain(
          `orion_model_output_tokens_total{key="notes",model="keyed"} ${outputTokens}\n`,
        );
        const [byKey, models] = [await cli('get usage'), await cli('get models')];
        skip(day !== dayOf(Date.now()), 'a new day began');
        expect(byKey).toMatch(new RegExp(`notes +keyed +3 +0 +${inputTokens} +${outputTokens} `));
        expect(models).toMatch(/^org\/Other:8b +other +external /m);
        expect(models).toMatch(/^keyed +keyed +ready +node-1 .* [34] +\d+$/m);
      },
    );

    step('the dashboard creates a key with a rate, and shows its usage', async () => {
      const { page } = rig;
      await visit(page, '/tokens');
      await button(page, 'New token').click();
      const dialog = page.getByRole('dialog');
      await dialog.getByLabel('Name').fill('slow');
      await dialog.getByLabel('Role').selectOption('model');
      await dialog.getByLabel('Requests per minute').fill('1');
      await button(page, 'Create').click();
      const slow = await connect(await page.getByLabel('Copy the token now').inputValue());
      await button(page, 'Done').click();
      await see(page, '1 request/min');
      await visit(page, '/models');
      const results = await Promise.all([1, 2].map(() => failureOf(reply(slow, model, prompt))));
      const refused = results.filter((one) => one !== undefined);
      expect(refused).toMatchObject([{ status: 429, code: 'rate_limit_exceeded' }]);
      expect(refused[0]?.headers?.get('retry-after')).toMatch(/^[1-9]\d?$/);
      await see(page.getByRole('table', { name: 'All models' }), 'org/Other:8b');
      await see(page.getByRole('table', { name: 'Usage by key' }), 'slow');
      expect([...(await screenDefects(page)), ...rig.errors]).toEqual([]);
      await page.close();
    });

    step(
      'an aborted stream counts towards the daily tokens, also after a restart of everything',
      async ({ skip }) => {
        const { cluster } = rig.orion;
        const day = dayOf(Date.now());
        const daily = await newKey('--name daily --tokens-per-day 100');
        const endless = { ...chat, stream: true as const, ignore_eos: true, max_tokens: 16_000 };
        let events = 0;
        for await (const _ of await daily.chat.completions.create(endless)) if ((events += 1) === 100) break;
        expect((await usageOf('daily', 1)).outputTokens).toBeGreaterThanOrEqual(100);
        await Promise.all([...cluster.peers, ...cluster.agents].map((one) => one.kill()));
        killProxy(rig.orion.agent('node-1').dataDir);
        await cluster.startAll();
        await cluster.untilRuns(model, 1);
        await newKey('--name later'); // The proxy has current rows once it accepts this.
        // A client that retries must not sleep until midnight.
        const refusal = await failureOf(daily.chat.completions.create(chat, { maxRetries: 2 }));
        skip(day !== dayOf(Date.now()), 'a new day began');
        expect(refusal).toMatchObject({ status: 429, code: 'insufficient_quota' });
        expect(Number(refusal?.headers?.get('retry-after'))).toBeGreaterThan(0);
      },
    );

    step('no log and no stored file has a prompt or a key', async () => {
      const headers = { authorization: `Bearer ${notes.apiKey}`, 'content-type': 'application/json' };
      for (const body of [`{"model": "keyed", ${prompt}`, { model: prompt }, chat])
        await request(`${origin}/v1/chat/completions?last`, { method: 'POST', headers, body });
      const { dataDir } = rig.orion.agent('node-1');
      const { clusterId } = JSON.parse(readFileSync(join(dataDir, 'desired.json'), 'utf8')) as {
        clusterId: string;
      };
      const places = [
        rig.orion.cluster.directory,
        proxyLogOf(proxySocket(clusterId, { directory: dataDir })),
      ];
      const filesWith = (text: string): string =>
        spawnSync('grep', ['-rlF', text, ...places], { encoding: 'utf8' }).stdout;
      await rig.orion.cluster.until('the access log is written', () => filesWith('completions?last') !== '');
      expect([prompt, notes.apiKey!].map(filesWith)).toEqual(['', '']);
    });

    step('a key outlives a rotation until it is finished, and ends when it is revoked', async () => {
      await cli('cert rotate');
      // An agent checks its certificate when it starts, and only rarely afterwards.
      const agent = rig.orion.agent('node-1');
      await agent.kill();
      agent.start();
      await rig.orion.cluster.until('all machines have new certificates', async () =>
        (await rig.orion.client.security()).machines.every(({ renewed }) => renewed),
      );
      const [kept, revoked] = [await newKey('--name kept'), await newKey('--name revoked')];
      await cli('token revoke revoked');
      await untilRefused(revoked);
      expect(await reply(notes, model)).toBe('I am keyed');
      await cli('cert rotate --finish');
      await untilRefused(notes);
      expect(await reply(kept, model)).toBe('I am keyed');
    });
  },
  { skip: !hasLlama || !hasChromium },
);
