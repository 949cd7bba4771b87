import * as fs from 'node:fs';
import * as net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { listenAlone, soleSocketOf } from '../../src/platform/net/sole-socket.ts';

let directory: string;
let path: string;
const servers: net.Server[] = [];

beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'orion-sole-'));
  path = join(directory, 'socket');
});

afterEach(() => {
  for (const server of servers.splice(0)) server.close();
  fs.rmSync(directory, { recursive: true });
});

/** Says `name` to each connection. */
function speaking(name: string): net.Server {
  const server = net.createServer((socket) => socket.on('error', () => {}).end(name));
  servers.push(server);
  return server;
}

async function heard(): Promise<string> {
  let text = '';
  for await (const data of net.connect(soleSocketOf(path) ?? '')) text += String(data);
  return text;
}

test('of many processes that start at once, one answers: for the first time, and over a dead socket', async () => {
  for (let round = 1; round <= 3; round += 1) {
    const results = await Promise.all(
      Array.from({ length: 8 }, (_, i) => listenAlone(speaking(String(i)), path)),
    );
    const winners = results.flatMap((release, i) => (release === undefined ? [] : [String(i)]));
    expect(winners).toHaveLength(1);
    expect(await heard()).toBe(winners[0]);
    expect(fs.readdirSync(directory)).toEqual([`socket.${round}`]);
    const closed = servers.splice(0).map((server) => new Promise((resolve) => server.close(resolve)));
    await Promise.all(closed);
  }
});

test('a successor takes the place of a process that still answers', async () => {
  await listenAlone(speaking('old'), path);
  expect(await listenAlone(speaking('other'), path)).toBeUndefined();
  const release = await listenAlone(speaking('new'), path, { isSuccessor: true });
  expect(await heard()).toBe('new');
  release?.();
  expect(soleSocketOf(path)).toBeUndefined();
});
