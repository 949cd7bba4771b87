import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { speechOf } from '../../src/proxy/first-bytes.ts';
import { startProgram } from './lab.ts';

test('bytes that are there already are judged, and stay as they came', async () => {
  const taken = new Promise<Socket>(
    (resolve) => void startProgram(resolve).then(({ port }) => connect(port, '127.0.0.1').end('hello')),
  );
  const socket = await taken;
  await once(socket, 'readable');
  expect(await speechOf(socket)).toBe('other');
  await turn();
  expect(String(socket.read())).toBe('hello');
});
