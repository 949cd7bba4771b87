// The gateway between the official client and llama-server, on two machines. The last step destroys one of them.

import { join } from 'node:path';
import { NotFoundError, type OpenAI, toFile } from 'openai';
import { afterAll, beforeAll, expect } from 'vitest';
import type { Cluster } from '../e2e/cluster.ts';
import { canHost, Hosts } from '../hosts/hosts.ts';
import { journey } from '../journey.ts';
import { hasLlama, llamaCommand, llamaService, openaiClient, reply } from './rig.ts';
import { apply, startTwoNodes, write } from './two-nodes.ts';

const messages = [{ role: 'user' as const, content: 'Hello' }];
const on = (node: string): object => ({ placement: { labels: { machine: node } } });

journey(
  'the model gateway',
  (step) => {
    let hosts: Hosts;
    let cluster: Cluster;
    let near: OpenAI;
    let far: OpenAI;

    beforeAll(async () => {
      hosts = await Hosts.start(['near', 'far']);
      cluster = await startTwoNodes(hosts);
      const { directory } = cluster;
      const command = llamaCommand(join(directory, 'big.gguf'), {
        port: 9_000,
        args: ['--api-key', 'sesame'],
      });
      const services = [
        llamaService(directory, 'chat', { more: { everyNode: true } }),
        llamaService(directory, 'big', {
          slots: 1,
          args: ['--context-shift'],
          model: { fallback: 'chat' },
          more: on('far'),
        }),
        llamaService(directory, 'sleepy', {
          more: { scale: { min: 0, max: 1, downSeconds: 0 }, ...on('far') },
        }),
        { name: 'provider', path: directory, command, ...on('near') },
      ];
      await apply(cluster, 'models', { services });
      await Promise.all([cluster.untilRuns('chat', 2), cluster.untilRuns('big', 1)]);
      await write(cluster, 'PUT', '/api/secrets/provider', { data: 'sesame\n' });
      const model = { url: 'http://127.0.0.1:9000/v1', secret: 'provider' };
      await apply(cluster, 'outside', { services: [{ name: 'outside', model }] });
      near = openaiClient(await hosts.box('near').reach('http://127.0.0.1'));
      far = openaiClient(await hosts.box('far').reach('http://127.0.0.1'));
      for (const client of [near, far])
        await cluster.until('the gateway has the latest rows', () => client.models.retrieve('outside'));
    });

    afterAll(() => hosts.close());

    step('every node serves the list, chat, streams and embeddings', async () => {
      for (const client of [near, far]) {
        const { data } = await client.models.list();
        expect(data.map(({ id }) => id)).toEqual(['big', 'chat', 'outside', 'sleepy']);
        expect(await reply(client, 'big')).toBe('I am big');
        const stream = client.chat.completions.stream({ model: 'big', messages });
        expect((await stream.finalContent())?.trim()).toBe('I am big');
        const embeddings = await client.embeddings.create({ model: 'big', input: ['one', 'two'] });
        expect(embeddings.data.map(({ embedding }) => embedding.length > 0)).toEqual([true, true]);
        await expect(reply(client, 'absent')).rejects.toThrow(NotFoundError);
      }
    });

    step('a form reaches the server of its model, which has no audio support', async () => {
      const file = await toFile(Buffer.alloc(1_000_000), 'silence.wav');
      const error: unknown = await near.audio.transcriptions
        .create({ file, model: 'chat' })
        .catch((thrown) => thrown);
      expect((error as { headers: Headers }).headers.get('server')).toBe('llama.cpp');
    });

    step('an aborted stream frees the only slot', async () => {
      const endless = { model: 'big', messages, stream: true as const, ignore_eos: true, max_tokens: 1e9 };
      const stream = await near.chat.completions.create(endless);
      const queued = reply(far, 'big');
      let chunks = 0;
      for await (const _ of stream) if ((chunks += 1) === 20) break;
      expect([chunks, await queued]).toEqual([20, 'I am big']);
    });

    step('the second turn finds the first in the prompt cache, through another node', async () => {
      for (const letter of 'abcdefghijkl') {
        const first = [{ role: 'user' as const, content: letter.repeat(200) }];
        const second = [...first, { role: 'assistant' as const, content: 'Yes' }, ...messages];
        const cold = await near.chat.completions.create({ model: 'chat', messages: first });
        const warm = await far.chat.completions.create({ model: 'chat', messages: second });
        expect(cold.usage?.prompt_tokens_details?.cached_tokens).toBeLessThan(100);
        expect(warm.usage?.prompt_tokens_details?.cached_tokens).toBeGreaterThan(200);
      }
    });

    step('a request wakes a model on another node', async () => {
      await cluster.until('it sleeps', async () => {
        const { body } = await cluster.get<{ spec: { replicas: number } }>('/api/services/sleepy');
        return body.spec.replicas === 0 && (await cluster.running('sleepy')).length === 0;
      });
      expect(await reply(near, 'sleepy')).toBe('I am sleepy');
    });

    step('an external server gets its key from a secret', async () => {
      expect(await cluster.until('the secret has arrived', () => reply(near, 'outside'))).toBe('I am big');
    });

    step('no request fails when a node loses power under load', async () => {
      const replies: string[] = [];
      const stopping = new AbortController();
      const clients = ['chat', 'chat', 'chat', 'chat', 'big', 'big'].map(async (model, index) => {
        while (!stopping.signal.aborted)
          replies.push(`${model}: ${await reply(near, model, `${index} ${replies.length}`).catch(String)}`);
      });
      const countOf = (text: string): number => replies.filter((one) => one === text).length;
      try {
        await cluster.until('both nodes serve', () => countOf('big: I am big') > 10);
        await hosts.box('far').crash();
        await cluster.until('the fallback serves', () => countOf('big: I am chat') > 10);
      } finally {
        stopping.abort();
      }
      await Promise.all(clients);
      expect(new Set(replies)).toEqual(new Set(['chat: I am chat', 'big: I am big', 'big: I am chat']));
    });
  },
  { skip: !hasLlama || !canHost },
);
