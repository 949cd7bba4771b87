// A secure cluster exports to an OTLP receiver.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import type { Cluster } from '../e2e/cluster.ts';
import { request } from '../e2e/http.ts';
import { startLocked, tokenFor } from '../e2e/locked.ts';
import { freePorts } from '../e2e/ports.ts';
import { Shell } from '../e2e/shell.ts';
import { journey } from '../journey.ts';
import { hasDefinitions, OtlpReceiver, type Received } from './otlp-receiver.ts';

const receiver = new OtlpReceiver();
let cluster: Cluster;
let env: Record<string, string>;
let port: number | undefined;

/** For idempotent commands, which an election may interrupt. */
const run = (args: readonly string[], input = ''): Promise<Outcome> =>
  cluster.until(`orion ${args.join(' ')} succeeds`, async () => {
    const outcome = await orion([...args, '--peers', cluster.peerUrls().join(',')], env, {}, { input });
    if (outcome.exitCode !== 0) throw new Error(outcome.stderr);
    return outcome;
  });

/** It abandons no request, because a stalled replica would log that one later. */
const visit = (path: string, headers = {}): Promise<string> =>
  cluster.until(`${path} is served`, async () => {
    const url = `http://127.0.0.1:${port}${path}`;
    const { status, body } = await request<string>(url, { headers, timeoutMs: 120_000 });
    return status === 200 && body;
  });

const untilLogged = (line: string): Promise<Received> =>
  cluster.until(`"${line}" is exported`, () =>
    receiver.received('logs').find(({ body }) => body?.stringValue === line),
  );

beforeAll(async () => {
  const locked = await startLocked({ peers: 3, agents: 1 });
  ({ cluster } = locked);
  await cluster.atHighestLevel();
  env = { ORION_TOKEN: await tokenFor(cluster, 'ann'), ORION_CA: locked.signer.certificate };
  [port] = await freePorts(1);
  await run(['secret', 'set', 'otlp', '-f', '-'], 'the-token');
  const options = { endpoint: await receiver.listen(), secret: 'otlp', traces: { percent: 100 } };
  await run(['setting', 'set', 'orion-otel', JSON.stringify(options)]);
  // A peer that lacks the setting would not record the client's time.
  for (const { api } of cluster.peers) {
    await cluster.until(`${api} has the setting`, async () => {
      const { status } = await request(`${api}/api/settings/orion-otel`, { security: cluster.security });
      return status === 200;
    });
  }
});

afterAll(async () => {
  receiver.close();
  await cluster.stop();
});

journey('an export from the first deployment until its end', (step) => {
  step('a deployment is one trace, although its leader is killed', async () => {
    const gate = join(cluster.directory, 'gate');
    const script = `import { existsSync } from 'node:fs';
    import { createServer } from 'node:http';
    console.log('waiting');
    while (!existsSync(${JSON.stringify(gate)})) await new Promise((resolve) => setTimeout(resolve, 50));
    createServer(({ url, headers }, response) => {
      if (url !== '/') console.log('served ' + url);
      response.end(headers.traceparent);
    }).listen(process.env.PORT, '127.0.0.1');`;
    const web = {
      script,
      replicas: 2,
      ports: [{ name: 'http', publish: port }],
      health: { ready: { http: '/' } },
    };
    await run(['apply', '-f', new Shell(cluster).manifest('shop', { web }), '--no-wait']);
    await untilLogged('waiting');
    const leader = await cluster.leader();
    await leader.kill();
    writeFileSync(gate, '');
    const root = await cluster.until('the trace is exported', () =>
      receiver.received('traces').find(({ name }) => name === 'deploy web'),
    );
    leader.start();
    expect(root.attributes).toMatchObject({ 'orion.rollout.result': 'complete' });
    await cluster.until('the CLI names the trace', async () =>
      (await run(['rollout', 'status', 'web'])).stderr.includes(`revision 1: trace ${root.traceId}`),
    );

    const spans = receiver.received('traces').filter(({ traceId }) => traceId === root.traceId);
    const childrenOf = ({ spanId }: Received): Received[] =>
      spans.filter(({ parentSpanId }) => parentSpanId === spanId);
    const [client, commit, ...replicas] = childrenOf(root);
    expect(client).toMatchObject({ name: 'request', attributes: { 'user.name': 'ann' } });
    expect(commit?.name).toBe('commit');
    expect(Number(client?.startTimeUnixNano)).toBeLessThan(Number(commit?.startTimeUnixNano));
    const started = replicas.filter(
      (one) =>
        childrenOf(one)
          .map(({ name }) => name)
          .join(' ') === 'schedule prepare start',
    );
    expect(new Set(started.map(({ attributes }) => attributes?.['orion.replica.index']))).toEqual(
      new Set(['0', '1']),
    );
  });

  step('a request has a span and an access log in the trace of its client', async () => {
    const [traceId, parentSpanId] = ['a1'.repeat(16), 'b2'.repeat(8)];
    const [, , spanId] = (await visit('/first', { traceparent: `00-${traceId}-${parentSpanId}-01` })).split(
      '-',
    );
    const span = await cluster.until('the span is exported', () =>
      receiver.received('traces').find((one) => one.spanId === spanId),
    );
    expect(span).toMatchObject({ traceId, parentSpanId, attributes: { 'url.path': '/first' } });
    expect(await untilLogged('GET /first 200')).toMatchObject({ traceId });
    expect((await untilLogged('served /first')).attributes).toMatchObject({
      'service.name': 'web',
      'host.name': 'node-1',
    });
    expect(new Set(receiver.requests.map(({ authorization }) => authorization))).toEqual(
      new Set(['Bearer the-token']),
    );
  });

  step(
    'a receiver that hangs is reported, and a restart of the agent neither loses nor repeats lines',
    async () => {
      const agent = present(cluster.agents[0], 'the cluster has an agent');
      await visit('/second');
      await untilLogged('served /second'); // The agent has now seen the response for /first.
      receiver.hangs = true;
      await visit('/queued');
      await cluster.until('the failure is reported', async () => {
        const { body } = await cluster.get<string>('/metrics/cluster'); // A busy leader may drop the event.
        return body.includes('orion_otel_failing{exporter="node/node-1",signal="logs"} 1');
      });
      await agent.kill('SIGTERM');
      const before = receiver.requests.length;
      receiver.hangs = false;
      agent.start();
      await visit('/restarted');
      await untilLogged('served /queued');
      await untilLogged('served /restarted');
      expect(receiver.requests.slice(before).filter(({ body }) => body.includes('served /first'))).toEqual(
        [],
      );
    },
  );

  step.skipIf(!hasDefinitions)('the official message definitions accept all three signals', async () => {
    await cluster.until('a histogram is exported', async () => {
      await visit('/'); // A new leader has no traffic yet.
      return receiver.received('metrics').some((one) => 'histogram' in one);
    });
    expect(receiver.received('metrics').map(({ name }) => name)).toContain('orion_otel_dropped_total');
    expect(receiver.verify()).toBe('/v1/logs /v1/metrics /v1/traces');
  });

  step('an agent that was away when the setting was deleted ends its export', async () => {
    const agent = present(cluster.agents[0], 'the cluster has an agent');
    const saved = join(agent.dataDir, 'otel.json');
    await agent.kill();
    await cluster.until('the setting is deleted', async () => {
      await orion(['delete', 'setting', 'orion-otel', '--peers', cluster.peerUrls().join(',')], env);
      return (await cluster.list('settings')).length === 0;
    });
    expect(existsSync(saved)).toBe(true);
    agent.start();
    await cluster.until('the agent has removed its configuration', () => !existsSync(saved));
  });
});
