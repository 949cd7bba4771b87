// Requests and their answers through the proxy, over HTTP/1.1.

import { once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { until } from '../../dispatcher/harness.ts';
import { ask, exchangeRaw, startRig } from './rig.ts';

test('a request arrives as it was sent, with headers that say who asks', async () => {
  const rig = await startRig();
  rig.route({ service: 'web' });
  await rig.serve('web', async (request, response) => {
    const body = await text(request);
    response.writeHead(201, { 'x-from': 'web', 'set-cookie': ['a=1', 'b=2'] });
    response.end(JSON.stringify({ ...request.headers, line: `${request.method} ${request.url}`, body }));
  });
  const answer = await rig.ask('/a/b?c=d%20e', {
    method: 'POST',
    body: 'hello',
    headers: {
      host: 'shop.example.org',
      'x-forwarded-for': '6.6.6.6',
      X_Forwarded_For: '6.6.6.6',
      forwarded: 'for=6.6.6.6',
      connection: 'keep-alive, x-hop',
      'x-hop': 'secret',
      'x-own': 'kept',
    },
  });
  expect(answer).toMatchObject({ status: 201, headers: { 'x-from': 'web', 'set-cookie': ['a=1', 'b=2'] } });
  const seen = JSON.parse(answer.body) as Record<string, string>;
  expect(seen).toEqual({
    line: 'POST /a/b?c=d%20e',
    body: 'hello',
    host: 'shop.example.org',
    'content-length': '5',
    'x-own': 'kept',
    'x-forwarded-for': '127.0.0.1',
    'x-forwarded-proto': 'http',
    'x-forwarded-host': 'shop.example.org',
  });
  await until(() => rig.answered.length === 1);
  expect(rig.answered[0]).toMatchObject({
    service: 'web',
    route: 'route-0',
    replica: 'web-0',
    method: 'POST',
    url: '/a/b?c=d%20e',
    status: 201,
    bytesIn: 5,
    bytesOut: answer.body.length,
    client: '127.0.0.1',
  });
});

test('connections to replicas are kept, and answers of every form end where they should', async () => {
  const rig = await startRig();
  rig.route({ service: 'web' });
  await rig.serve('web', (request, response) => {
    if (request.url === '/none') return response.writeHead(204).end();
    if (request.url === '/chunks') {
      response.write('one ');
      return response.end('two');
    }
    return response.writeHead(200, { 'content-length': 5 }).end('whole');
  });
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  const bodies: string[] = [];
  for (const path of ['/none', '/chunks', '/whole', '/chunks'])
    bodies.push((await rig.ask(path, { agent })).body);
  const head = await rig.ask('/whole', { method: 'HEAD', agent });
  bodies.push(head.body, (await rig.ask('/whole', { agent })).body);
  agent.destroy();
  expect(bodies).toEqual(['', 'one two', 'whole', 'one two', '', 'whole']);
  expect(head.headers['content-length']).toBe('5');
  expect(rig.backends.opened).toBe(1);
});

test.each([
  ['all lines', ['HTTP/1.1 200 OK\nX-A: b\nContent-Length: 6\n\n1\r\n\r\n2']],
  ['the lines of a CGI script', ['HTTP/1.1 200 OK\r\nX-A: b\nContent-Length: 6\n\n1\r\n\r\n2']],
  ['the empty line', ['HTTP/1.1 200 OK\r\nX-A: b\r\nContent-Length: 6\r\n\n1\r\n\r\n2']],
  ['the last header', ['HTTP/1.1 200 OK\r\nContent-Length: 6\r\nX-A: b\n\r', '\n1\r\n\r\n2']],
])('a bare LF may end %s of a response, whose connection is not used again', async (_, pieces) => {
  const rig = await startRig();
  rig.route({ service: 'web' });
  await rig.serveRaw('web', (socket) => {
    socket.setNoDelay().on('error', () => undefined);
    socket.on('data', () => socket.write(pieces[0] ?? '', () => socket.write(pieces[1] ?? '')));
  });
  for (let count = 0; count < 2; count += 1) {
    expect(await rig.ask('/')).toMatchObject({ status: 200, headers: { 'x-a': 'b' }, body: '1\r\n\r\n2' });
  }
  expect(rig.backends.opened).toBe(2);
});

test.each(['X-A: b\rX-B: c', 'X-A\n: b', 'Content-Length: 1\nContent-Length: 2'])(
  'a response with the header %j is not passed on',
  async (header) => {
    const rig = await startRig();
    rig.route({ service: 'web' });
    await rig.serveRaw('web', (socket) =>
      socket.once('data', () => socket.end(`HTTP/1.1 200 OK\n${header}\n\n12`)),
    );
    expect((await rig.ask('/')).status).toBe(502);
  },
);

test('large bodies pass in both directions without being collected', async () => {
  const rig = await startRig();
  rig.route({ service: 'echo' });
  await rig.serve('echo', (request, response) => void request.pipe(response));
  const body = Buffer.alloc(5_000_000, 'orion ');
  const answer = await rig.ask('/', { method: 'PUT', body, headers: { 'transfer-encoding': 'chunked' } });
  expect(answer.body === body.toString()).toBe(true);
  expect((await rig.ask('/', { method: 'PUT', body })).body.length).toBe(body.length);
});

test('a replica that refuses connections is passed over, whatever the method', async () => {
  const rig = await startRig();
  rig.route({ service: 'web' });
  const closed = net.createServer().listen(0, '127.0.0.1');
  await once(closed, 'listening');
  rig.add('web', (closed.address() as net.AddressInfo).port);
  closed.close();
  await once(closed, 'close');
  await rig.serve('web', async (request, response) => void response.end(await text(request)));
  for (let i = 0; i < 4; i += 1) {
    expect(await rig.ask('/', { method: 'POST', body: `order ${i}` })).toMatchObject({
      status: 200,
      body: `order ${i}`,
    });
  }
  expect(rig.backends.outcomes).toContain('web-0 failed');
});

test('only safe requests are sent to another replica when the first one died with them', async () => {
  const rig = await startRig();
  rig.route({ service: 'web' });
  let lost = 0;
  await rig.serveRaw('web', (socket) => {
    socket.once('data', () => {
      lost += 1;
      socket.resetAndDestroy();
    });
    socket.on('error', () => {});
  });
  await rig.serve('web', (_, response) => response.end('alive'));
  rig.backends.favourite = 'web-0';
  expect(await rig.ask('/')).toMatchObject({ status: 200, body: 'alive' });
  expect(lost).toBe(1);
  const refused = await rig.ask('/', { method: 'POST' });
  expect(refused).toMatchObject({ status: 502, body: expect.stringContaining('`orion why web`') });
  expect(lost).toBe(2);
  expect(rig.backends.outcomes).toEqual(['web-0 failed', 'web-1 served', 'web-0 failed']);
});

test('a request waits for a replica that is about to be ready', async () => {
  const rig = await startRig();
  rig.route({ service: 'web' });
  const answer = rig.ask('/', { method: 'POST', body: 'kept' });
  await until(() => rig.answered.length === 0 && rig.connections['web'] === 1);
  await rig.serve('web', async (request, response) => void response.end(await text(request)));
  expect(await answer).toMatchObject({ status: 200, body: 'kept' });
});

test('an answer that breaks off is seen as broken', async () => {
  const rig = await startRig();
  rig.route({ service: 'web' });
  await rig.serveRaw('web', (socket) => {
    socket.once('data', () => {
      socket.write('HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\npart');
      setImmediate(() => socket.destroy());
    });
  });
  await expect(rig.ask('/')).rejects.toThrow(/aborted|hang up|reset/);
  await until(() => rig.answered.length === 1);
  expect(rig.answered[0]?.problem).toMatch(/web\/0 .*complete response/);
});

test('a client that goes away ends its request at the replica', async () => {
  const rig = await startRig();
  rig.route({ service: 'web' });
  let isClosed = false;
  await rig.serve('web', (_, response) => {
    response.write('first');
    response.on('close', () => (isClosed = true));
  });
  const request = http.get({ port: rig.http, host: '127.0.0.1' });
  const [response] = (await once(request, 'response')) as [http.IncomingMessage];
  await once(response, 'data');
  request.destroy();
  await until(() => isClosed);
  await until(() => rig.connections['web'] === 0);
});

test('events arrive one by one', async () => {
  const rig = await startRig();
  rig.route({ service: 'web', compress: true });
  let send: (text: string) => void = () => {};
  await rig.serve('web', (_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
    send = (text) => void response.write(text);
  });
  const request = http.get({ port: rig.http, host: '127.0.0.1', headers: { 'accept-encoding': 'gzip' } });
  const [response] = (await once(request, 'response')) as [http.IncomingMessage];
  for (const event of ['data: 1\n\n', 'data: 2\n\n']) {
    send(event);
    expect(String((await once(response, 'data'))[0])).toBe(event);
  }
  request.destroy();
});

test('a client gets a 100 before it sends its body, and an early answer without it', async () => {
  const rig = await startRig();
  rig.route({ service: 'web', bodyMax: 10 });
  await rig.serve('web', async (request, response) => void response.end(await text(request)));
  const request = http.request({
    port: rig.http,
    host: '127.0.0.1',
    method: 'POST',
    headers: { expect: '100-continue', 'content-length': 4 },
  });
  request.flushHeaders();
  await once(request, 'continue');
  request.end('body');
  const [response] = (await once(request, 'response')) as [http.IncomingMessage];
  expect(await text(response)).toBe('body');
  const refused = 'POST / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 11\r\n\r\n';
  expect(await exchangeRaw(rig.http, refused)).toMatch(/^HTTP\/1\.1 413 /);
});

test('a client that has closed its half still gets its answer', async () => {
  const rig = await startRig();
  rig.route({ service: 'web' });
  await rig.serve('web', (_, response) => void setTimeout(() => response.end('late'), 50));
  const socket = net.connect({ port: rig.http, host: '127.0.0.1', allowHalfOpen: true });
  socket.end('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await text(socket)).toMatch(/late$/);
});

test('every request of a connection to a published port finds its own replica', async () => {
  const rig = await startRig();
  const port = await rig.publish('web');
  await rig.serve('web', (_, response) => response.end('one'));
  await rig.serve('web', (_, response) => response.end('two'));
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  const bodies = [await ask(port, '/', { agent }), await ask(port, '/', { agent })].map(({ body }) => body);
  agent.destroy();
  expect(bodies.toSorted()).toEqual(['one', 'two']);
  expect(rig.answered[0]).toMatchObject({ service: 'web', route: undefined });
});
