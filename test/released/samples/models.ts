// A model with an uploaded file, a key, and the usage of that key.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { currentBuild } from '../build.ts';
import { eventually } from '../installed.ts';
import type { Site } from '../site.ts';
import { apply, printing, type Sample, untilLogged } from './sample.ts';

const weights = 'the weights\n';
const sha256 = createHash('sha256').update(weights).digest('hex');
const env = { WEIGHTS: '${files.weights}' };

/** It replies with its file. */
const server = `import { readFileSync } from 'node:fs';
import http from 'node:http';
const reply = () => JSON.stringify({
  choices: [{ message: { role: 'assistant', content: readFileSync(process.env.WEIGHTS, 'utf8') } }],
  usage: { prompt_tokens: 3, completion_tokens: 4 },
});
http
  .createServer((_, response) => response.setHeader('content-type', 'application/json').end(reply()))
  .listen(Number(process.env.PORT), '127.0.0.1');
`;

async function chat(site: Site): Promise<void> {
  const headers = { authorization: `Bearer ${site.read('model.key')}`, 'content-type': 'application/json' };
  await eventually('the model is ready', async () =>
    (await site.askRoute('ai.lan', { path: '/v1/models', headers })).includes('"chat"'),
  );
  const body = JSON.stringify({ model: 'chat', messages: [{ role: 'user', content: 'Hello' }] });
  assert.match(await site.askRoute('ai.lan', { path: '/v1/chat/completions', headers }, body), /the weights/);
}

async function untilUsed({ client }: Site, outputTokens: number): Promise<void> {
  await eventually(`the key has used ${outputTokens} tokens`, async () => {
    assert.equal((await client.listAll('modelusages')).items[0]?.status.total.outputTokens, outputTokens);
    return true;
  });
}

export const models: Sample = {
  level: 3,

  async write(site, { build, client }) {
    site.write('models/server.mjs', server);
    site.write('models/weights.gguf', weights);
    const program = { source: '.', runtime: 'node', entry: 'server.mjs', ports: [{ name: 'http' }], env };
    await apply(site, build, 'models', {
      services: [
        { name: 'chat', ...program, model: {}, files: [{ name: 'weights', from: './weights.gguf' }] },
      ],
      routes: [{ host: 'ai.lan', models: '*', tls: 'auto' }],
    });
    rmSync(site.path('models/weights.gguf'));
    site.write('model.key', (await client.createToken({ name: 'notes', role: 'model' })).token);
    await site.orion(build, 'rollout', 'status', 'chat');
    await chat(site);
    await untilUsed(site, 4);
  },

  uses: {
    'the key reaches the model, and its usage adds up': async (site) => {
      await chat(site);
      await untilUsed(site, 8);
    },
    'every node gets the uploaded model file': async (site) => {
      const reader = { name: 'reader', path: '/', everyNode: true, env, ...printing('$WEIGHTS') };
      const services = [{ ...reader, files: [{ name: 'weights', sha256 }] }];
      await apply(site, currentBuild, 'reader', { services });
      await untilLogged(site, 'reader', weights.trim(), site.machines.length);
    },
  },
};
