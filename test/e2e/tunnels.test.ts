// `orion exec`, `cp` and `forward` in a locked cluster of real processes, through any peer.

import { createHash, randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { OrionClient, type Tunnel } from '../../src/client/index.ts';
import { isPidAlive } from '../agent/rig.ts';
import { orion } from '../cli/terminal.ts';
import type { Cluster } from './cluster.ts';
import { startLocked, tokenFor } from './locked.ts';
import { echoScript } from './services.ts';
import { until } from './until.ts';

let cluster: Cluster;
let client: OrionClient;
let credentials: { readonly ca: string; readonly token: string };

beforeAll(async () => {
  const { cluster: started, signer } = await startLocked({ peers: 3, agents: 1 });
  cluster = started;
  await cluster.atHighestLevel();
  credentials = { ca: signer.certificate, token: await tokenFor(cluster, 'ann') };
  client = new OrionClient({ peers: cluster.peerUrls(), ...credentials });
  const env = { GREETING: 'hello' };
  const manifest = cluster.manifest('t', [{ name: 'web', script: echoScript(), ports: ['http'], env }]);
  await client.apply(JSON.stringify(manifest), { format: 'json' });
  await cluster.untilRuns('web', 1);
});

afterAll(() => cluster.stop());

const sh = (script: string): readonly string[] => ['/bin/sh', '-c', script];

async function untilWritten({ output }: Tunnel, wanted: string): Promise<string> {
  let written = '';
  for await (const part of output.iterator({ destroyOnReturn: false })) {
    written += String(part);
    if (written.includes(wanted)) return written;
  }
  throw new Error(`it ended without ${wanted}: ${written}`);
}

test('a command has the environment of the replica and takes data, through each peer; its end is told', async () => {
  const data = randomBytes(3_000_000);
  for (const peer of cluster.peerUrls()) {
    const one = new OrionClient({ peers: [peer], ...credentials });
    const tunnel = await one.exec('web', sh('sha256sum; echo $GREETING $ORION_REPLICA_ID >&2; exit 3'));
    tunnel.input.end(data);
    const [output, errorOutput, code] = await Promise.all([
      text(tunnel.output),
      text(tunnel.errorOutput),
      tunnel.ended,
    ]);
    expect(output).toContain(createHash('sha256').update(data).digest('hex'));
    expect([errorOutput, code]).toEqual(['hello web-0\n', 3]);
  }
  await until('an event tells who ran it, without its arguments', async () => {
    const { items } = await client.list('events');
    return items.some(({ spec }) => /^ann ran \/bin\/sh in replica 0 .*node-1$/.test(spec.message));
  });
});

test('who may only read runs nothing', async () => {
  const { token } = await client.createToken({ name: 'reader', role: 'readonly' });
  const reader = new OrionClient({ peers: cluster.peerUrls(), ca: credentials.ca, token });
  await expect(reader.exec('web', ['true'])).rejects.toMatchObject({ code: 'FORBIDDEN' });
});

test('a terminal has its size, and Ctrl-C reaches what runs in it', async () => {
  const terminal = { columns: 91, rows: 17, term: 'xterm' };
  const tunnel = await client.exec('web', sh('stty size; sleep 1000; echo on; stty size'), { terminal });
  await untilWritten(tunnel, '17 91');
  tunnel.resize({ columns: 50, rows: 10 });
  tunnel.input.write('\x03');
  expect(await tunnel.ended).toBe(130);
});

test('nothing is left of a command whose client has gone, or whose replica has ended', async () => {
  const begin = async (): Promise<{ readonly tunnel: Tunnel; readonly pid: number }> => {
    const tunnel = await client.exec('web', sh('echo $$; exec sleep 1000'));
    return { tunnel, pid: Number(await untilWritten(tunnel, '\n')) };
  };
  const left = await begin();
  left.tunnel.close();
  await until('it is gone', () => !isPidAlive(left.pid));
  const ended = await begin();
  await client.restart('web');
  await expect(ended.tunnel.ended).rejects.toThrow('Replica 0 of web ended');
  await until('it is gone', () => !isPidAlive(ended.pid));
  await cluster.untilRuns('web', 1);
});

test('files and folders go there and back', async () => {
  const run = (...args: string[]) =>
    orion(['cp', ...args, '--peers', cluster.peerUrls().join(',')], {
      ORION_TOKEN: credentials.token,
      ORION_CA: credentials.ca,
    });
  const directory = join(cluster.directory, 'copied');
  mkdirSync(join(directory, 'a/b'), { recursive: true });
  writeFileSync(join(directory, 'a/b/c'), 'content');
  for (const args of [
    [join(directory, 'a'), 'web:there'], // a new name
    [join(directory, 'a'), 'web:there'], // into the folder
    ['web/0:there/a/b/c', join(directory, 'back')],
  ]) {
    expect(await run(...args)).toMatchObject({ exitCode: 0, stderr: '' });
  }
  expect(readFileSync(join(directory, 'back'), 'utf8')).toBe('content');
  expect(await run('web:nothing', join(directory, 'x'))).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('nothing does not exist on this node'),
  });
  expect(existsSync(join(directory, 'x'))).toBe(false);
});

test('a port of a replica answers through a tunnel', async () => {
  await until('the replica listens', async () => {
    const [replica] = await cluster.running('web');
    return (await fetch(`http://127.0.0.1:${replica?.status.ports['http']}`)).ok;
  });
  const tunnel = await client.forward('web', 'http');
  tunnel.input.end('GET / HTTP/1.0\r\n\r\n');
  expect(await text(tunnel.output)).toMatch(/^HTTP\/1\.1 200 OK[^]*"index":"0"/);
  expect(await tunnel.ended).toBe(0);
  const absent = await client.forward('web', 'nope');
  await expect(absent.ended).rejects.toThrow(/no port nope.*http/);
});
