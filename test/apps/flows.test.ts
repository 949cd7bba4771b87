// Real servers behind the proxies of two nodes, and a client on a third machine.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { Assignment } from '../../src/model/objects.ts';
import { findProgram } from '../agent/containers/engine.ts';
import { AppLab, canRunApps } from './app-lab.ts';
import { loadImage, postgresImage } from './images.ts';

const haproxy = findProgram('haproxy');

describe.skipIf(!canRunApps || !postgresImage.isAvailable || haproxy === undefined)('published ports', () => {
  let lab: AppLab;
  beforeAll(async () => {
    lab = await AppLab.start({ nodes: 2 });
    await lab.orion('node', 'cordon', 'pi-2');
  });
  afterAll(() => lab.close());

  const get = (url: string): Promise<string> =>
    lab.cluster.until(`${url} responds`, () => lab.fetch(lab.stranger, url));

  async function runScript(name: string, script: string, more: object): Promise<void> {
    fs.writeFileSync(join(lab.directory, `${name}.cjs`), script);
    await lab.apply(name, {
      services: [{ name, runtime: 'node', path: lab.directory, entry: `${name}.cjs`, ...more }],
    });
    await lab.replicaOf(name);
  }

  test("PostgreSQL asks other machines for the password, on the node's network and on a bridge", async () => {
    const image = 'docker.io/library/postgres:17';
    loadImage(lab.node.engine, postgresImage, image);
    const db = { image, env: { POSTGRES_PASSWORD: 'right' } };
    const services = [
      { ...db, name: 'host', ports: [{ name: 'sql', port: 5_432, publish: 5_001 }] },
      { ...db, name: 'bridge', ports: [{ name: 'sql', target: 5_432, publish: 5_002 }] },
    ];
    await lab.apply('db', { services });
    const query = async (password: string, at: string, from = lab.stranger): Promise<string> => {
      const { stdout, stderr } = await from.run('psql', [
        `postgres://postgres:${password}@${at}`,
        '-Atc',
        'select 1',
      ]);
      return (stdout || stderr).trim();
    };
    for (const { name } of services) await lab.replicaOf(name);
    for (const at of lab.nodes.flatMap(({ box }) => [`${box.address}:5001`, `${box.address}:5002`])) {
      await lab.cluster.until(`${at} responds`, async () => (await query('right', at)) === '1');
      expect(await query('wrong', at)).toContain('password authentication failed');
    }
    expect(await query('wrong', '127.0.0.1:5001', lab.node.box)).toBe('1');
  });

  test('a server on ::1 gets TCP clients of other machines only from another address', async () => {
    const script = `require('http').createServer((q, r) => r.end(q.socket.remoteAddress)).listen(process.env.PORT, '::1')`;
    await runScript('six', script, { ports: [{ name: 'tcp', publish: 5_003 }] });
    const url = `http://${lab.node.box.address}:5003/`;
    const outcomes = new Set<string>();
    // The proxy reports it only after a client has tried, and may not be listening yet.
    await lab.cluster.until('why explains it', async () => {
      outcomes.add(await lab.fetch(lab.stranger, url).catch(() => 'refused'));
      return (await lab.orion('why', 'six')).stdout.includes('only on ::1');
    });
    expect([...outcomes]).toEqual(['refused']);
    await expect(lab.fetch(lab.stranger, url)).rejects.toThrow(url);
    await lab.node.box.run('ip', ['address', 'add', 'fd00::7/128', 'dev', 'lo']);
    expect(await get(url)).toBe('fd00::7');
  });

  test('HAProxy learns the client from the PROXY protocol, and passes its health check', async () => {
    const config = `frontend web
  mode http
  timeout client 1m
  maxconn 100
  bind "127.0.0.1:$PORT" accept-proxy
  http-request return content-type text/plain lf-string "%[src] %[dst]:%[dst_port]"
`;
    fs.writeFileSync(join(lab.directory, 'haproxy.cfg'), config);
    const service = {
      name: 'haproxy',
      path: lab.directory,
      command: [haproxy, '-n', '100', '-f', 'haproxy.cfg'],
      ports: [{ name: 'http', publish: 5_004, proxyProtocol: true }],
      health: { ready: { http: '/' } },
    };
    await lab.apply('haproxy', { services: [service] });
    await lab.replicaOf('haproxy');
    for (const { box } of lab.nodes)
      expect(await get(`http://${box.address}:5004/`)).toBe(`${lab.stranger.address} ${box.address}:5004`);
  });

  test('a stop waits for a request through another node, and a stuck one only for drainSeconds', async () => {
    // It responds three seconds after the file `go` appears, well after the second for which every stop waits.
    const script = `const fs = require('fs');
      require('http').createServer(({ url }, response) => {
        if (url === '/') return response.end('ready');
        fs.writeFileSync(url.slice(1), '');
        if (url === '/slow') setInterval(() => fs.existsSync('go') && setTimeout(() => response.end('done'), 3000), 50);
      }).listen(process.env.PORT)`;
    const more = { ports: [{ name: 'http', publish: 5_005 }], stop: { graceSeconds: 0 } };
    await runScript('shop', script, { ...more, rollout: { drainSeconds: 3_600 } });
    const url = `http://${present(lab.nodes[1], 'there are two nodes').box.address}:5005/`;
    await get(url);
    const paths = ['slow', 'stuck'];
    const [slow, stuck] = paths.map((path) =>
      lab.stranger.run('busybox', ['wget', '-qO-', '--post-data=x', url + path]),
    );
    await lab.cluster.until('both arrive', () =>
      paths.every((path) => fs.existsSync(join(lab.directory, path))),
    );
    await lab.orion('restart', 'shop');
    await lab.cluster.until('the old replica is to stop', async () =>
      (await lab.cluster.list<Assignment>('assignments')).some(
        ({ spec }) => spec.service === 'shop' && spec.desired === 'stopped',
      ),
    );
    fs.writeFileSync(join(lab.directory, 'go'), '');
    expect((await slow)?.stdout).toBe('done');
    await runScript('shop', script, { ...more, rollout: { drainSeconds: 1 } });
    expect((await stuck)?.stderr).toContain('502');
  });
});
