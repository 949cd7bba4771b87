// Real model servers take turns on one GPU. Only its driver is simulated: the servers compute on the CPU.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type OpenAI from 'openai';
import { afterAll, beforeAll, expect } from 'vitest';
import type { Assignment } from '../../src/model/objects.ts';
import { Cluster } from '../e2e/cluster.ts';
import { freePorts } from '../e2e/ports.ts';
import { projectRoot } from '../e2e/program.ts';
import { Shell } from '../e2e/shell.ts';
import { journey } from '../journey.ts';
import { tinyGguf } from './gguf.ts';
import { hasLlama, llamaServer, llamaService, openaiClient, reply } from './rig.ts';

/** Loads until the file `loaded` exists, and ends its responses once `done` does. It ignores PORT, and has no /health. */
const gatedServer = `const { existsSync, writeFileSync } = require('node:fs');
  require('node:http').createServer((request, response) => {
    if (!existsSync('loaded')) return writeFileSync('probed', request.url), response.writeHead(503).end();
    if (request.method === 'GET') return response.writeHead(404).end();
    response.write(process.env.CUDA_VISIBLE_DEVICES);
    setInterval(() => existsSync('done') && response.end(), 50);
  }).listen(process.env.LISTEN, '127.0.0.1');`;

journey(
  'models on one GPU',
  (step) => {
    let cluster: Cluster;
    let shell: Shell;
    let client: OpenAI;

    const pathOf = (name: string): string => join(cluster.directory, name);
    const loaded = async (): Promise<readonly string[]> =>
      (await cluster.list<Assignment>('assignments')).map(({ spec }) => spec.service).sort();
    const untilOutput = (command: string, text: string): Promise<boolean> =>
      cluster.until(`${command} shows "${text}"`, async () =>
        (await shell.run(...command.split(' '))).stdout.includes(text),
      );

    beforeAll(async () => {
      const [http, https, dns] = await freePorts(3);
      cluster = await Cluster.create({
        agentArgs: ['--http-port', `${http}`, '--https-port', `${https}`, '--dns-port', `${dns}`],
      });
      writeFileSync(pathOf('nvidia-smi'), '#!/bin/sh\necho "GPU-1, RTX 4060, 8192, 0, 0, 40"', {
        mode: 0o755,
      });
      writeFileSync(pathOf('llama-server'), `#!/bin/sh\nexec "${llamaServer}" -t 1 --temp 0 -fa off "$@"`, {
        mode: 0o755,
      });
      for (const agent of cluster.agents) agent.env = { PATH: `${cluster.directory}:${process.env['PATH']}` };
      await cluster.startAll();
      await cluster.atHighestLevel();
      shell = new Shell(cluster);
      client = openaiClient(`http://127.0.0.1:${http}`);
    });

    afterAll(() => cluster.stop());

    step('an apply tries each model in turn, and warns of a route without TLS', async () => {
      const scale = { min: 0, max: 1, wakeSeconds: 60 };
      const more = { scale, resources: { gpuMemory: '4Gi' }, health: undefined };
      const services = [
        ...['ant', 'bee', 'cat'].map((name) => llamaService(cluster.directory, name, { more })),
        {
          name: 'gated',
          command: [process.execPath, '-e', gatedServer],
          env: { LISTEN: '${port}' },
          ports: [{ name: 'http' }],
          model: {},
          replicas: 0,
          scale,
          resources: { gpuMemory: '8Gi' },
        },
      ];
      const spec = { services, routes: [{ models: '*' }] };
      writeFileSync(
        pathOf('ai.json'),
        JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'ai' }, spec }),
      );
      const { exitCode, stderr } = await shell.run('apply', '-f', pathOf('ai.json'), '--wait');
      expect(exitCode, `apply wrote: ${stderr}`).toBe(0);
      expect(stderr).toContain('serves models without TLS');
      await cluster.until('the route serves', () => client.models.list());
    });

    step('concurrent requests to more models than fit all get their reply', async () => {
      const models = ['ant', 'bee', 'cat', 'cat', 'bee', 'ant'];
      const replies = await Promise.all(models.map((model) => reply(client, model)));
      expect(replies).toEqual(models.map((model) => `I am ${model}`));
      expect((await loaded()).length).toBeLessThan(3);
    });

    step('a swap waits for a response in flight, also across the death of the leader', async () => {
      const started = client.chat.completions.create({ model: 'gated', messages: [] }).asResponse();
      await cluster.until('the server is loading', () => existsSync(pathOf('probed')));
      writeFileSync(pathOf('loaded'), '');
      const response = await started;
      const waiting = reply(client, 'ant');
      await untilOutput('why ant', 'gated to be swapped out');
      await untilOutput('why gated', 'it stops after its requests in flight');
      const held = client.chat.completions.create({ model: 'gated', messages: [] }).asResponse();
      await (await cluster.leader()).kill();
      await cluster.ready();
      expect(await loaded()).toEqual(['gated']);
      writeFileSync(pathOf('done'), '');
      expect(await response.text()).toBe('GPU-1');
      expect(await waiting).toBe('I am ant');
      expect(await (await held).text()).toBe('GPU-1');
    });

    step('examples/models: its two models take turns', async () => {
      const example = readFileSync(join(projectRoot, 'examples/models/orion.yaml'), 'utf8');
      writeFileSync(pathOf('orion.yaml'), example.replace('tls: auto', 'tls: off')); // The cluster is insecure.
      for (const name of ['chat', 'coder']) writeFileSync(pathOf(`${name}.gguf`), tinyGguf(`I am ${name}`));
      const { exitCode, stderr } = await shell.run('apply', '-f', pathOf('orion.yaml'), '--wait');
      expect(exitCode, `apply wrote: ${stderr}`).toBe(0);
      expect(stderr).toMatch(/service\/chat is at http:\/\/ai\.home\.arpa:\d+\/v1\n/);
      expect(await reply(client, 'default')).toBe('I am chat');
      expect(await loaded()).toEqual(['chat']);
      expect((await shell.run('get', 'routes')).stdout).toContain('(all models)');
      expect((await shell.run('describe', 'service', 'chat')).stdout).toMatch(
        /chat, default; slots 2\nGPU memory: +6144Mi/,
      );
    });
  },
  { skip: !hasLlama },
);
