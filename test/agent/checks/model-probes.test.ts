// The checks of model servers that are busy, hang, or lack their model.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { type Connections, connectionsOf, OpenRequests } from '../../../agent/checks/open-requests.ts';
import type { Answer } from '../../../agent/checks/probe.ts';
import { modelProbeOf, type Running } from '../../../agent/checks/probes.ts';
import { Readiness } from '../../../agent/checks/readiness.ts';
import { present } from '../../../src/lib/assert.ts';
import { connectTcp } from '../../../src/platform/net/sockets.ts';
import { until } from '../../e2e/until.ts';
import { FakeClock } from '../../lib/fake-clock.ts';
import { assigned, script } from '../rig.ts';
import { ScriptedProbe } from './scripted-probe.ts';

type Table = Record<string, NonNullable<ReturnType<Connections['get']>>>;

/** Whether a ready server is still ready after responding to no probe for `seconds`. */
function staysReady(seconds: number, tableAt: (second: number) => Table): boolean | undefined {
  const clock = new FakeClock();
  const startMs = clock.monotonicMs();
  const read = (): Connections => new Map(Object.entries(tableAt((clock.monotonicMs() - startMs) / 1_000)));
  const probe = new OpenRequests(read, clock).patient(new ScriptedProbe(clock, undefined));
  const check = { of: {}, probe };
  const readiness = new Readiness({
    clock,
    fraction: () => 0,
    check,
    portProbe: undefined,
    ageMs: 0,
    isReady: true,
    onChange: () => {},
  });
  clock.advance(seconds * 1_000);
  return readiness.ready;
}

test.each<[string, number, (second: number) => Table, boolean]>([
  ['works on a request', 3_000, () => ({ probe: 'waiting', a: 'read' }), true],
  [
    'completes one request after another',
    600,
    (s) => ({ probe: 'read', [Math.floor(s / 10) - 1]: 'completed', [Math.floor(s / 10)]: 'read' }),
    true,
  ],
  ['has no request', 20, () => ({ probe: 'read' }), false],
  ['does not read its request', 20, () => ({ probe: 'waiting', a: 'waiting' }), false],
  ['gets requests only after it hangs', 20, (s) => ({ probe: 'read', ...(s > 1 && { a: 'read' }) }), false],
  ['never completes a request', 90, (s) => ({ probe: 'read', [Math.floor(s / 60)]: 'read' }), false],
  ['has the same request for hours', 4_000, () => ({ probe: 'waiting', a: 'read' }), false],
])('a silent server that %s', (_, seconds, tableAt, isReady) => {
  expect(staysReady(seconds, tableAt)).toBe(isReady);
});

test.skipIf(process.platform !== 'linux')(
  'the kernel shows which requests a blocked server has read',
  async () => {
    const program = `const server = require('net').createServer((socket) => socket.on('data', (data) =>
    String(data) === 'long' ? Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0) : socket.end()));
    server.listen(0, '127.0.0.1', () => process.stdout.write(String(server.address().port)));`;
    const child = spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'pipe', 'inherit'] });
    onTestFinished(() => void child.kill('SIGKILL'));
    const port = Number(String(await once(child.stdout, 'data')));
    const untilStates = (states: string): Promise<boolean> =>
      until(
        `the states are ${states}`,
        () => [...connectionsOf(child.pid ?? 0, port).values()].toSorted().join() === states,
      );
    for (const [request, states] of [
      ['short', 'completed'],
      ['long', 'completed,read'],
      ['probe', 'completed,read,waiting'],
    ] as const) {
      const socket = await connectTcp({ host: '127.0.0.1', port });
      onTestFinished(() => void socket.destroy());
      socket.write(request);
      expect(await untilStates(states)).toBe(true);
    }
    child.kill('SIGSTOP');
    expect(await untilStates('')).toBe(true);
  },
);

/** Probes a server that lists the models `pulled` as Ollama does. */
async function probeOllama(
  names: readonly string[],
  pulled: readonly string[],
  rootType = 'text/plain',
): Promise<Answer> {
  const server = createServer(({ url }, response) => {
    if (url === '/api/tags') response.end(JSON.stringify({ models: pulled.map((name) => ({ name })) }));
    else response.writeHead(url === '/' ? 200 : 404, { 'content-type': rootType }).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const workload = script('', { ports: [{ name: 'http' }], servesModel: true });
  const ports = { http: (server.address() as AddressInfo).port };
  const running = { assigned: assigned('a', workload), ports } as unknown as Running;
  const probe = present(
    modelProbeOf(running, () => names),
    'it serves a model',
  );
  return new Promise((resolve) => void probe.ask(resolve));
}

test.each([
  [['qwen3'], ['qwen3:latest'], true],
  [['Qwen3:8B'], ['qwen3:8b'], true],
  [['registry.ollama.ai/library/qwen3'], ['qwen3:latest'], true],
  [['nas.lan:5000/ann/qwen3'], ['nas.lan:5000/ann/qwen3:latest'], true],
  [['absent', 'qwen3:8b'], ['qwen3:8b'], true],
  [['gpt-oss:120b-cloud'], [], true],
  [['qwen3'], ['qwen3:8b'], false],
  [['qwen3'], ['ann/qwen3:latest'], false],
  [['qwen3'], [], false],
])('an Ollama for %j that has %j', async (names, pulled, passed) => {
  const { diagnosis, ...answer } = await probeOllama(names, pulled);
  expect(answer).toMatchObject({ passed });
  expect(diagnosis?.includes('ollama pull qwen3') === true).toBe(!passed);
});

test('a server that only imitates Ollama needs no certain model', async () => {
  expect(await probeOllama(['chat'], ['other:latest'], 'text/html')).toMatchObject({ passed: true });
});
