// A real Prometheus with the files of examples/grafana, against a secure cluster.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import type { Cluster, ScriptService } from '../e2e/cluster.ts';
import { startLocked, tokenFor } from '../e2e/locked.ts';
import { freePorts } from '../e2e/ports.ts';
import { projectRoot } from '../e2e/program.ts';
import { journey } from '../journey.ts';

const programs = join(process.env['ORION_TEST_PROGRAMS'] ?? '/nonexistent', 'prometheus/usr/bin');
const example = (name: string): string => readFileSync(join(projectRoot, 'examples/grafana', name), 'utf8');

/** Serves gzipped OpenMetrics, with the names of the request's headers. */
const script = `import { createServer } from 'node:http';
  import { gzipSync } from 'node:zlib';
  createServer(({ headers }, response) => {
    response.writeHead(200, { 'content-type': 'application/openmetrics-text; version=1.0.0', 'content-encoding': 'gzip' });
    response.end(gzipSync('shop_pid{headers="' + Object.keys(headers).sort() + '"} ' + process.pid + '\\n# EOF\\n'));
  }).listen(process.env.PORT, '127.0.0.1');`;
const metrics = { port: 'http' };

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

let cluster: Cluster;
let client: OrionClient;
let reader: { readonly ca: string; readonly token: string };
let ports: Readonly<Record<'shared' | 'prometheus' | 'shop' | 'idle', number>>;
let prometheus: ChildProcess | undefined;
let prometheusEnded: Promise<unknown> | undefined;
let preferredPeer = 'peer-1';

/** Passes connections to a running peer, as the holder of the shared address does. */
const sharedAddress = createServer((socket) => {
  const running = cluster.peers.filter((peer) => peer.running);
  const { api } = running.find(({ id }) => id === preferredPeer) ?? running[0]!;
  pipeline(socket, connect(Number(new URL(api).port), '127.0.0.1'), socket, () => {});
});

async function apply(service: ScriptService): Promise<void> {
  const manifest = JSON.stringify(cluster.manifest(service.name, [service]));
  await cluster.until(`${service.name} is applied`, () => client.apply(manifest, { format: 'json' }));
}

/** Throws unless the status is 200. */
async function read(url: string): Promise<Pick<IncomingMessage, 'headers'> & { body: Buffer }> {
  const headers = { authorization: `Bearer ${reader.token}`, cookie: 'a=b', 'accept-encoding': 'gzip' };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(url.replace('http:', 'https:'), { ca: reader.ca, headers, agent: false }, resolve).on(
      'error',
      reject,
    );
  });
  const body = await buffer(response);
  if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${body.toString()}`);
  return { headers: response.headers, body };
}

async function query(expression: string): Promise<readonly Sample[]> {
  const response = await fetch(
    `http://127.0.0.1:${ports.prometheus}/api/v1/query?query=${encodeURIComponent(expression)}`,
  );
  if (!response.ok) throw new Error(`${expression}: ${await response.text()}`);
  return ((await response.json()) as { data: { result: Sample[] } }).data.result;
}

const untilSeries = (expression: string, count: number): Promise<readonly Sample[]> =>
  cluster.until(`${expression} has ${count} series`, async () => {
    const samples = await query(expression);
    expect(samples).toHaveLength(count);
    return samples;
  });

const clusterText = (api: string): Promise<string> =>
  cluster.until(`${api} has the metrics`, async () => String((await read(`${api}/metrics/cluster`)).body));

function startPrometheus(): void {
  const hosts = [`127.0.0.1:${ports.shared}`, ...cluster.peers.map(({ api }) => new URL(api).host)];
  const config = example('prometheus.yml')
    .replaceAll(/192\.168\.1\.1(\d):6060/g, (_, at: string) => hosts[Number(at)]!)
    .replaceAll('15s', '3s');
  expect(config).not.toMatch(/192\.168[\d.]+:/);
  for (const [name, content] of Object.entries({
    'prometheus.yml': config,
    'ca.pem': reader.ca,
    token: reader.token,
  })) {
    writeFileSync(join(cluster.directory, name), content);
  }
  prometheus = spawn(
    join(programs, 'prometheus'),
    [
      '--config.file=prometheus.yml',
      '--storage.tsdb.path=tsdb',
      `--web.listen-address=127.0.0.1:${ports.prometheus}`,
      '--log.level=error',
    ],
    { cwd: cluster.directory, stdio: ['ignore', 'ignore', 'inherit'] },
  );
  prometheusEnded = once(prometheus, 'close');
}

journey(
  'Prometheus',
  (step) => {
    beforeAll(async () => {
      const [shared = 0, web = 0, shop = 0, idle = 0] = await freePorts(4);
      ports = { shared, prometheus: web, shop, idle };
      const locked = await startLocked({ peers: 3, agents: 2 });
      cluster = locked.cluster;
      await cluster.atHighestLevel();
      const ca = locked.signer.certificate;
      client = new OrionClient({ peers: cluster.peerUrls(), ca, token: await tokenFor(cluster, 'ann') });
      let attempt = 0;
      const { token } = await cluster.until('a token exists', () =>
        client.createToken({ name: `prometheus-${(attempt += 1)}`, role: 'readonly' }),
      );
      reader = { ca, token };
      await apply({
        name: 'shop',
        script,
        more: { metrics, everyNode: true, replicas: undefined, ports: [{ name: 'http', publish: shop }] },
      });
      preferredPeer = (await cluster.leader()).id;
      await once(sharedAddress.listen(shared, '127.0.0.1'), 'listening');
      startPrometheus();
    });

    afterAll(async () => {
      prometheus?.kill('SIGKILL');
      await prometheusEnded;
      sharedAddress.close();
      await cluster.stop();
    });

    step('every peer serves a replica to a reader, and passes on no credentials', async () => {
      for (const { api } of cluster.peers) {
        const { headers, body } = await cluster.until('a replica is scraped', async () => {
          const [replica] = await cluster.running('shop');
          return read(`${api}/api/assignments/${replica?.metadata.name}/metrics`);
        });
        expect(headers).toMatchObject({ 'content-encoding': 'gzip', 'x-content-type-options': 'nosniff' });
        expect(String(gunzipSync(body))).toMatch(
          /headers="(accept,)?accept-encoding,connection,host,user-agent"/,
        );
      }
    });

    step('scrapes do not keep a service awake, and a sleeping one has no target', async () => {
      const { api } = cluster.peers[0]!;
      const more = { metrics, ports: [{ name: 'http', publish: ports.idle }] };
      await apply({ name: 'idle', script, more });
      const url = await cluster.until('idle is scraped', async () => {
        const [replica] = await cluster.running('idle');
        const one = `${api}/api/assignments/${replica?.metadata.name}/metrics`;
        return read(one).then(() => one);
      });
      await apply({ name: 'idle', script, more: { ...more, scale: { min: 0, max: 1, downSeconds: 2 } } });
      await cluster.until('idle sleeps while it is scraped', async () => {
        await expect(read(url)).rejects.toThrow(/^404/);
        expect(String((await read(`${api}/api/discovery/prometheus`)).body)).not.toContain('"idle"');
        return (await clusterText(api)).includes('orion_service_sleeping{service="idle"} 1');
      });
    });

    step('it discovers and scrapes two replicas on different nodes', async () => {
      await cluster.until('each series has the pid of its replica', async () => {
        const replicas = await cluster.untilRuns('shop', 2);
        const samples = await query('shop_pid{service="shop"}');
        expect(
          Object.fromEntries(
            samples.map(({ metric, value }) => [metric['node'], [metric['instance'], Number(value[1])]]),
          ),
        ).toEqual(
          Object.fromEntries(
            replicas.map(({ metadata, spec, status }) => [spec.node, [metadata.name, status.pid]]),
          ),
        );
        return true;
      });
      await untilSeries('up{job="orion-peers"} == 1', 3);
    });

    step('it runs every query of the dashboard', async () => {
      const text = await clusterText(cluster.peers[0]!.api);
      for (const [name] of example('dashboard.json').matchAll(/orion_\w+/g)) {
        expect(text).toContain(`# TYPE ${name.replace(/_bucket$/, '')} `);
      }
      const { panels } = JSON.parse(example('dashboard.json')) as {
        panels: { targets?: { expr: string }[] }[];
      };
      for (const { expr } of panels.flatMap(({ targets = [] }) => targets)) {
        const expression = expr
          .replaceAll('$job', 'orion-cluster')
          .replaceAll(/\$node|\$service/g, '.*')
          .replaceAll('$__rate_interval', '5m');
        const mayBeEmpty = /orion_(alert|certificate|gpu|job|volume)_/.test(expr); // This cluster has none.
        await cluster.until(`${expression} has a result`, async () => {
          await (await fetch(`http://127.0.0.1:${ports.shop}/`)).arrayBuffer();
          return (await query(expression)).length > 0 || mayBeEmpty;
        });
      }
    });

    step('promtool accepts the metrics of the cluster from every peer', async () => {
      for (const { api } of cluster.peers) {
        const input = await clusterText(api);
        expect(input).toContain('orion_node_ready{node="node-2"} ');
        expect(spawnSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' })).toMatchObject({
          status: 0,
          stdout: '',
          stderr: '',
        });
      }
    });

    step('the same series continue after the loss of the peer that served them', async () => {
      await cluster.peer(preferredPeer).kill();
      const killedAt = Date.now() / 1_000;
      await untilSeries(`timestamp(shop_pid{service="shop"}) > ${killedAt}`, 2);
      await untilSeries(`timestamp(orion_node_memory_used_bytes) > ${killedAt}`, 2);
      expect(await query('count by (replica) (last_over_time(shop_pid[1h])) > 1')).toEqual([]);
      expect(await query('last_over_time(orion_node_ready[1h])')).toHaveLength(2);
    });
  },
  { skip: !existsSync(programs) },
);
