// What HTTP and TCP checks make of real answers, on loopback.

import { createServer as createHttp, type RequestListener } from 'node:http';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { httpProbe, tcpProbe } from '../../../agent/checks/loopback-probes.ts';
import type { Answer, Probe } from '../../../agent/checks/probe.ts';
import { upgrade } from '../../platform/raw-server.ts';
import { sloppyResponses } from './sloppy-responses.ts';

async function listen(server: Server, host = '127.0.0.1'): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, host, resolve));
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

const http = (listener: RequestListener, host?: string): Promise<number> =>
  listen(createHttp(listener), host);
const ask = (probe: Probe): Promise<Answer> => new Promise((resolve) => void probe.ask(resolve));
const get = (port: number, path = '/', headers = {}): Promise<Answer> =>
  ask(httpProbe({ port, path, headers }));

test('statuses from 200 to 399 pass, others fail, and no redirect is followed', async () => {
  const asked: string[] = [];
  const port = await http(({ url = '' }, response) => {
    asked.push(url);
    response.writeHead(Number(url.slice(1)), { location: '/200' }).end();
  });
  const answers = [];
  for (const status of [200, 204, 302, 399, 400, 404, 503]) answers.push(await get(port, `/${status}`));
  expect(answers.map(({ passed }) => passed)).toEqual([true, true, true, true, false, false, false]);
  expect(answers.at(-1)).toEqual({ passed: false, words: 'answered 503' });
  expect(asked.length).toBe(7);
});

test('the request has the headers of the check', async () => {
  const port = await http(({ headers }, response) => {
    response.writeHead(headers.host === 'shop.example.org' && headers['x-check'] === '1' ? 200 : 400).end();
  });
  expect(await get(port, '/', { Host: 'shop.example.org', 'X-Check': '1' })).toMatchObject({ passed: true });
});

test('a header cannot add lines to the request', async () => {
  const port = await http((_request, response) => void response.end());
  expect(await get(port, '/', { A: 'b\r\nC: d' })).toEqual({
    passed: false,
    words: 'failed with ERR_INVALID_CHAR',
  });
});

test.each(sloppyResponses)('a response with %s passes', async (_, response) => {
  const server = createServer((socket) =>
    socket.on('error', () => {}).once('data', () => socket.end(response, 'latin1')),
  );
  expect(await get(await listen(server))).toEqual({ passed: true, words: 'answered 200' });
});

test('an endless answer passes by its status, and its connection is closed', async () => {
  let closed = (): void => {};
  const isClosed = new Promise<void>((resolve) => (closed = resolve));
  const port = await http((_request, response) => {
    response.on('close', closed);
    response.writeHead(200);
    response.write('data: 1\n\n');
  });
  expect(await get(port)).toMatchObject({ passed: true });
  await isClosed;
});

test('a program that listens on ::1 alone is found', async () => {
  const port = await http((_request, response) => void response.end(), '::1');
  expect(await get(port)).toMatchObject({ passed: true });
  expect(await ask(tcpProbe(port))).toMatchObject({ passed: true });
});

test('a closed port, a closed connection and other protocols are failures that say so', async () => {
  const server = createServer();
  const closedPort = await listen(server);
  await new Promise((resolve) => server.close(resolve));
  expect(await get(closedPort)).toEqual({ passed: false, words: 'could not connect' });
  expect(await ask(tcpProbe(closedPort))).toEqual({ passed: false, words: 'refused the connection' });
  const resetting = await listen(createServer((socket) => socket.on('data', () => socket.resetAndDestroy())));
  expect(await get(resetting)).toEqual({ passed: false, words: 'closed the connection without an answer' });
  const other = await listen(createServer((socket) => socket.end('220 mail.example.org ESMTP\r\n')));
  expect(await get(other)).toEqual({ passed: false, words: 'did not answer in HTTP' });
  const upgrading = await listen(createServer((socket) => socket.once('data', () => socket.write(upgrade))));
  expect(await get(upgrading)).toEqual({ passed: false, words: 'answered 101' });
});

test('a forwarded port passes only if its connection lasts', async () => {
  const probe = async (onConnection: (socket: Socket) => void): Promise<Answer> =>
    ask(tcpProbe(await listen(createServer(onConnection)), true));
  expect(await probe(() => {})).toMatchObject({ passed: true });
  expect(await probe((socket) => socket.end())).toEqual({
    passed: false,
    words: 'closed the connection at once',
  });
});
