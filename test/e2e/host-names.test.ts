// Peers and agents that know each other by host names, while the name server is silent.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import type { Node } from '../../src/model/objects.ts';
import { canOwnHosts, ownHostNames } from './host-names.ts';
import { request } from './http.ts';
import { freePorts } from './ports.ts';
import { Program } from './program.ts';
import { until } from './until.ts';

const closers: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).toReversed()) await close();
});

const ids = ['alpha', 'beta', 'gamma'];

test.skipIf(!canOwnHosts)(
  'two of three peers and an agent go on, also after restarts, while the name of the third has no answer',
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'orion-names-'));
    closers.push(() => rmSync(directory, { recursive: true }));
    const names = await ownHostNames(directory);
    closers.push(() => names.close());
    names.know(ids);
    const ports = await freePorts(6);
    const apiPorts = new Map(ids.map((id, i) => [id, ports[i * 2]]));
    const tables = ids.map(
      (id, i) =>
        `[[peer]]\nid = "${id}"\napi = "http://${id}:${ports[i * 2]}"\nraft = "${id}:${ports[i * 2 + 1]}"\n`,
    );
    const config = join(directory, 'cluster.toml');
    writeFileSync(config, `[cluster]\nname = "names"\ninsecure = true\n${tables.join('')}`);
    const program = (id: string, args: readonly string[]): Program => {
      const dataDir = join(directory, id);
      mkdirSync(dataDir);
      const one = new Program({
        id,
        args: [...args, '--data-dir', dataDir],
        dataDir,
        logFile: `${dataDir}.log`,
        prefix: names.prefix,
      });
      closers.push(() => one.kill());
      return one;
    };
    const peers = ids.map((id) => program(id, ['peer', 'start', '--config', config, '--id', id]));
    const urls = ids.map((id) => `http://${id}:${apiPorts.get(id)}`);
    // The name that will have no answer comes first.
    const agentArgs = ['agent', 'start', '--insecure', '--node-id', 'node-1'];
    const agent = program('node-1', [...agentArgs, '--peers', urls.toReversed().join(',')]);
    const [alpha, beta, gamma] = peers;
    if (alpha === undefined || beta === undefined || gamma === undefined) throw new Error('three peers');
    const write = async (id: string, data: string): Promise<boolean> => {
      const url = `http://127.0.0.1:${apiPorts.get(id)}/api/settings/greeting`;
      const { status, body } = await request(url, { method: 'PUT', body: { data } });
      if (status < 300) return true;
      throw new Error(`${status} ${JSON.stringify(body)}`);
    };
    for (const peer of peers) peer.start();
    for (const id of ids) await until(`${id} takes writes`, () => write(id, 'all'));

    names.know(['alpha', 'beta']);
    await gamma.kill();
    for (const peer of [beta, alpha]) {
      await peer.kill();
      peer.start();
      for (const id of ['alpha', 'beta']) await until(`${id} takes writes again`, () => write(id, peer.id));
    }
    agent.start();
    await until('the agent is there', async () => {
      const url = `http://127.0.0.1:${apiPorts.get('alpha')}/api/nodes/node-1`;
      const { body } = await request<Node>(url);
      return body.status.state === 'ready';
    });
    expect(names.asked).toContain('gamma');

    names.know(ids);
    gamma.start();
    await until('gamma is back', () => write('gamma', 'back'));
  },
);
