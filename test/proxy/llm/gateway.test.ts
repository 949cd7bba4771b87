import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { get, request as send, type IncomingMessage } from 'node:http';
import { createServer } from 'node:https';
import { json } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { gatewayLimits } from '../../../src/proxy/llm/limits.ts';
import { AccessTokens } from '../../../src/server/security/tokens.ts';
import { until } from '../../e2e/until.ts';
import { listening } from '../http/rig.ts';
import { selfSigned } from '../http/self-signed.ts';
import { freePort } from '../lab.ts';
import { gateways, modelServer, type Received } from './gateways.ts';

const says = (text: string) => modelServer(({ response }) => response.end(text));
const echo = () => modelServer(({ response, body }) => response.end(body));
const textOf = async (response: Promise<Response>): Promise<string> => (await response).text();
const chat = (content: string): object => ({ model: 'a', messages: [{ role: 'user', content }] });

async function errorOf(pending: Promise<Response>): Promise<string> {
  const response = await pending;
  return `${response.status} ${((await response.json()) as { error: { code: string } }).error.code}`;
}

describe.each(['near', 'far'] as const)('with a replica on the %s machine', (place) => {
  test('large bodies pass unchanged, without the credentials of the client', async () => {
    const server = await echo();
    const { post } = await gateways({ a: { on: { [place]: server } } });
    const body = { input: 'é"\\'.repeat(500_000), model: 'a' };
    const headers = { authorization: 'Basic abc', 'x-api-key': 'abc', cookie: 'abc' };
    expect((await textOf(post(body, { headers }))) === JSON.stringify(body)).toBe(true);
    expect(server.received[0]?.request.rawHeaders.join()).not.toMatch(/abc|gzip/);
  });

  test('the requests of both gateways share its slots', async () => {
    const open: Received[] = [];
    const server = await modelServer((one) => open.push(one));
    const { post } = await gateways({ a: { slots: 2, on: { [place]: server } } });
    const all = Array.from({ length: 12 }, (_, i) =>
      textOf(post({ model: 'a' }, {}, i % 2 ? 'near' : 'far')),
    );
    for (let left = all.length; left > 0; left -= 1) {
      await until('the slots are taken', () => open.length >= Math.min(2, left));
      expect(open.length).toBeLessThanOrEqual(2);
      open.shift()?.response.end('ok');
    }
    expect(new Set(await Promise.all(all))).toEqual(new Set(['ok']));
  });

  test('clients that disconnect free their slot and their place in the queue', async () => {
    const server = await modelServer(({ response }) => response.write('first'));
    const { post, used } = await gateways({ a: { slots: 1, onDemand: 'awake', on: { [place]: server } } });
    const streaming = await post({ model: 'a' });
    const leaving = new AbortController();
    const queued = post({ model: 'a' }, { signal: leaving.signal });
    await until('the second request waits', async () => (await used())?.['a'] === 2);
    leaving.abort();
    await expect(queued).rejects.toThrow('aborted');
    await until('it has left', async () => (await used())?.['a'] === 1);
    await streaming.body?.cancel();
    await post(chat('third'));
    expect((await server.nth(1)).body).toContain('third');
    await until('the first request is closed', () => server.received[0]?.response.destroyed);
  });

  test.each<[string, (received: Received) => void]>([
    ['resets', ({ request }) => request.socket.resetAndDestroy()],
    ['responds with 503', ({ response }) => response.writeHead(503).end()],
    [
      'sends only a head',
      ({ request }) => request.socket.end('HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n'),
    ],
  ])('a server that %s is replaced by the fallback', async (_, fail) => {
    const { post } = await gateways({
      a: { fallback: 'b', on: { [place]: await modelServer(fail) } },
      b: { on: { [place]: await echo() } },
    });
    const response = await post({ model: 'a' });
    expect([response.headers.get('orion-model'), await response.json()]).toEqual(['b', { model: 'b' }]);
  });

  test.each([
    ['chunked', 'Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n'],
    ['unframed', '\r\nx'],
  ])('a response that breaks (%s) is aborted, and not retried', async (_, rest) => {
    const server = await modelServer(({ request }) => request.socket.write(`HTTP/1.1 200 OK\r\n${rest}`));
    const fallback = await echo();
    const { post } = await gateways({
      a: { fallback: 'b', on: { [place]: server } },
      b: { on: { near: fallback } },
    });
    const response = await post({ model: 'a' });
    server.received[0]?.request.socket.resetAndDestroy();
    await expect(response.text()).rejects.toThrow('terminated');
    expect(fallback.received).toEqual([]);
  });

  test('no client gets bytes of a response that another has aborted', async () => {
    const server = await modelServer(({ response, body }) => response.end(body.repeat(10_000)));
    const { post } = await gateways({ a: { slots: 2, on: { [place]: server } } });
    const clients = [1, 2, 3, 4].map(async (client) => {
      for (let round = 0; round < 10; round += 1) {
        await (await post(chat('aborted'))).body?.cancel();
        const body = { model: 'a', client, round };
        expect((await textOf(post(body))) === JSON.stringify(body).repeat(10_000)).toBe(true);
      }
    });
    await Promise.all(clients);
  });

  test('a response continues while the proxies hand over', async () => {
    const server = await modelServer(({ response }) => response.write('one '));
    const { post, near, far } = await gateways({ a: { on: { [place]: server } } });
    const response = await post({ model: 'a' });
    for (const { proxy } of [near, far]) proxy.close();
    server.received[0]?.response.end('two');
    expect(await response.text()).toBe('one two');
  });
});

test('a conversation leaves its replica only while that is full', async () => {
  const named = (name: string) =>
    modelServer(({ response, request }) => {
      response.setHeader('replica', name).write(name);
      if (request.headers['stay'] === undefined) response.end();
    });
  const on = { near: await named('near'), far: await named('far') };
  const { post, set } = await gateways({ a: { on } });
  const homes = new Set<string>();
  for (const topic of 'abcdefgh') {
    const home = await textOf(post(chat(topic)));
    expect(await textOf(post(chat(topic), {}, 'far'))).toBe(home);
    homes.add(home);
  }
  expect(homes.size).toBe(2);
  const busy = await post(chat('a'), { headers: { stay: '1' } });
  await set({ a: { on, slots: 1 } });
  const other = await textOf(post(chat('a')));
  expect(new Set([other, busy.headers.get('replica')])).toEqual(homes);
});

test('a sent request and a queued one leave a machine that falls silent', async () => {
  const far = await modelServer();
  const machines = await gateways({ a: { slots: 1, onDemand: 'awake', on: { far } } });
  const { post, set, used } = machines;
  const texts = [textOf(post({ model: 'a' })), textOf(post({ model: 'a' }))];
  await far.nth(0);
  await until('both are open', async () => (await used())?.['a'] === 2);
  machines.cut();
  await set({ a: { slots: 1, on: { far, near: await says('near') } } });
  expect(await Promise.all(texts)).toEqual(['near', 'near']);
});

test('a request wakes its model, and a list does not', async () => {
  const b = { on: { near: await says('b') } };
  const { post, set, used, urlOf } = await gateways({ a: { onDemand: 'asleep', fallback: 'b' }, b });
  expect(await (await fetch(urlOf('/v1/models'))).json()).toMatchObject({ data: [{ id: 'a' }, { id: 'b' }] });
  expect(await used()).toEqual({});
  const text = textOf(post({ model: 'a' }));
  await until('the demand is reported', async () => (await used())?.['a'] === 1);
  await set({ a: { onDemand: 'awake', on: { far: await says('a') } }, b });
  expect(await text).toBe('a');
  await set({ a: { onDemand: 'asleep', fallback: 'b', wakeSeconds: 0.1 }, b });
  expect(await textOf(post({ model: 'a' }))).toBe('b');
});

test.each([
  [400, 'bad request'],
  [422, ''],
  [500, "unexpected keyword argument 'stream_options'"],
])('a server that refuses stream_options with %i gets streams without it', async (status, text) => {
  const strict = await modelServer(({ response, body }) =>
    body.includes('stream_options') ? response.writeHead(status).end(text) : response.end(body),
  );
  const { post } = await gateways({
    a: { slots: 1, fallback: 'b', on: { far: strict } },
    b: { url: `http://127.0.0.1:${strict.port}/v1` },
  });
  for (const model of ['a', 'b', 'a', 'b'])
    expect(await (await post({ model, stream: true })).json()).toEqual({ model, stream: true });
  expect(strict.received).toHaveLength(6);
  const own = await post({ model: 'b', stream: true, stream_options: { include_usage: true } });
  expect([own.status, await own.text()]).toEqual([status, text]);
});

test('an invalid stream gets the error of its server, and later streams still request their usage', async () => {
  const server = await modelServer(({ response, body }) =>
    response.writeHead(body.includes('bad') ? 400 : 200).end(body),
  );
  const { post } = await gateways({ a: { on: { near: server } } });
  expect((await post({ ...chat('bad'), stream: true })).status).toBe(400);
  expect(await textOf(post({ ...chat('good'), stream: true }))).toContain('include_usage');
});

test('a server that lacks the model is replaced by the fallback, but not one that lacks the path', async () => {
  const server = await modelServer(({ response, body }) =>
    response.writeHead(404).end(body.includes('path') ? '404 page not found' : "model 'a' not found"),
  );
  const { post } = await gateways({
    a: { fallback: 'b', on: { near: server } },
    b: { on: { near: await says('b') } },
  });
  expect(await textOf(post(chat('hello')))).toBe('b');
  expect(await textOf(post(chat('path')))).toBe('404 page not found');
});

describe('a browser', () => {
  const origin = 'https://app.test';
  const headers = { 'Access-Control-Allow-Origin': `https://other.test, ${origin}/` };
  const allowed = (response: Response): string =>
    `${response.status} ${response.headers.get('access-control-allow-origin')}`;
  const preflight = (url: string, from = origin): Promise<Response> =>
    fetch(url, {
      method: 'OPTIONS',
      headers: { origin: from, 'access-control-request-headers': 'authorization,x-stainless-os' },
    });

  test('needs no key for its preflight, and can read errors', async () => {
    const { post, urlOf } = await gateways(
      {},
      { headers, public: undefined },
      { publicKeys: [], tokens: {} },
    );
    const response = await preflight(urlOf('/v1/chat/completions'));
    expect(allowed(response)).toBe(`204 ${origin}`);
    expect(response.headers.get('access-control-allow-headers')).toBe('authorization,x-stainless-os');
    expect(allowed(await post(chat(''), { headers: { origin } }))).toBe(`401 ${origin}`);
    expect(allowed(await preflight(urlOf('/v1/models'), 'https://app.test.evil.test'))).toBe('403 null');
  });

  test.each([
    [headers, `200 ${origin}`, undefined],
    [{ 'access-control-allow-origin': '*' }, '200 *', undefined],
    [{}, '200 null', origin],
  ])('is allowed by the route, and not by the server: %j', async (ofRoute, expected, passedOn) => {
    const server = await modelServer(({ response }) =>
      response.setHeader('Access-Control-Allow-Origin', origin).end(),
    );
    const { post } = await gateways({ a: { on: { near: server } } }, { headers: ofRoute });
    expect(allowed(await post(chat(''), { headers: { origin } }))).toBe(expected);
    expect(server.received[0]?.request.headers.origin).toBe(passedOn);
  });
});

test('a cycle of fallbacks ends with the response of its last server', async () => {
  const failing = await modelServer(({ response }) => response.writeHead(500).end('out of memory'));
  const { post } = await gateways({
    a: { fallback: 'b', on: { far: { port: await freePort() } } },
    b: { fallback: 'a', on: { near: failing, far: failing } },
  });
  expect(await textOf(post({ model: 'a' }))).toBe('out of memory');
  expect(failing.received).toHaveLength(2);
});

test('timeoutSeconds limits both the silence of a server and the wait for a slot', async () => {
  const server = await modelServer(({ response }) => {
    const timer = setInterval(() => response.write('.'), 20);
    response.once('close', () => clearInterval(timer));
  });
  const models = { a: { slots: 1, on: { near: server } }, silent: { on: { near: await modelServer() } } };
  const { post } = await gateways(models, { timeoutSeconds: 1 });
  const streaming = await post({ model: 'a' });
  const errors = await Promise.all(['a', 'silent'].map((model) => errorOf(post({ model }))));
  expect(errors).toEqual(['503 model_busy', '504 model_timeout']);
  await streaming.body?.cancel();
});

test('an external server gets its own path and host, and nothing about the client', async () => {
  const server = await says('outside');
  const url = `http://127.0.0.1:${server.port}/openai/v2/`;
  const { post, set, urlOf } = await gateways({ a: { url }, locked: { url, secret: 'absent' } });
  expect(await textOf(post({ model: 'a' }, { headers: { authorization: 'Basic abc' } }))).toBe('outside');
  const { request } = await server.nth(0);
  expect(`http://${request.headers.host}${request.url}`).toBe(`${url}chat/completions`);
  expect(request.rawHeaders.join()).not.toMatch(/authorization|forwarded/i);
  expect(await errorOf(post({ model: 'locked' }))).toBe('503 model_unavailable');
  await set({ a: { url: urlOf('/v1') } });
  expect((await post({ model: 'a' })).status).toBe(508);
});

test('an external server needs a trusted certificate', async () => {
  const { chain, privateKey } = selfSigned('localhost');
  const port = await listening(
    createServer({ cert: chain, key: privateKey }, (_, response) => response.end()),
  );
  const { post } = await gateways({ a: { url: `https://localhost:${port}/v1` } });
  expect(await textOf(post({ model: 'a' }))).toContain('SELF_SIGNED_CERT');
});

test('a route offers only its models, and the socket of the agents offers all', async () => {
  const { post, urlOf, near } = await gateways({ a: { names: ['org/a:8b', 'b'] } }, { models: ['org/a:8b'] });
  expect(await (await fetch(urlOf('/v1/models/org%2Fa:8b'))).json()).toMatchObject({ id: 'org/a:8b' });
  expect(await errorOf(fetch(urlOf('/v1/models/b')))).toBe('404 model_not_found');
  expect(await errorOf(post({ model: 'b' }))).toBe('404 model_not_found');
  for (const path of ['/slots', '/v1/..%2fslots'])
    expect((await fetch(urlOf(path), { method: 'POST', body: '{"model":"org/a:8b"}' })).status).toBeOneOf([
      400, 404,
    ]);
  const [response] = (await once(get({ socketPath: near.socketPath, path: '/v1/models' }), 'response')) as [
    IncomingMessage,
  ];
  expect(await json(response)).toMatchObject({ data: [{ id: 'b' }, { id: 'org/a:8b' }] });
});

test('only the paths of inference reach a server, however another one is spelled', async () => {
  const server = await says('ok');
  const { urlOf } = await gateways({ a: { on: { near: server } } });
  const statusOf = async (path: string): Promise<number | undefined> => {
    const sent = send(urlOf('/'), { method: 'POST', path }).end('{"model":"a"}');
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return response.resume().statusCode;
  };
  for (const path of [
    '/v1/fine_tuning/jobs',
    '/v1/load_lora_adapter',
    '/v1/responses/id/cancel',
    '/v1/completions/../files',
    '/v1/completions/%2e%2e/files',
    '/v1/completions%2f..%2ffiles',
    '/v1/files;/completions',
    '/v1/files?/v1/completions',
    '/v1/files#/../completions/x',
    '/v1/completions?a=1&%6Dodel=b',
  ])
    expect([path, await statusOf(path)]).toEqual([path, expect.toBeOneOf([400, 404])]);
  const allowed = [
    '/v1/embeddings',
    '/v1/messages?beta=true',
    '/v1/responses/input_tokens',
    '/v1/responses/compact',
    '/v1/fim/completions',
    '/v1/classify',
    '/v1/tokenize',
  ];
  for (const path of allowed) expect(await statusOf(path)).toBe(200);
  expect(server.received.map(({ request }) => request.url)).toEqual(allowed);
});

test('a key gets only the fallbacks that it may use, also those that the route does not list', async () => {
  const signer = { ...generateKeyPairSync('ed25519'), generation: 1 };
  const keys = {
    publicKeys: [String(signer.publicKey.export({ type: 'spki', format: 'pem' }))],
    tokens: {
      one: { name: 'one', models: ['a'] },
      two: { name: 'two', models: ['a', 'c'] },
      all: { name: 'all' },
    },
  };
  const failing = await modelServer(({ response }) => response.writeHead(500).end('a'));
  const models = {
    a: { fallback: 'b', on: { near: failing } },
    b: { fallback: 'c', on: { near: await says('b') } },
    c: { on: { near: await says('c') } },
  };
  const { post } = await gateways(models, { models: ['a'], public: undefined }, keys);
  const postAs = async (name: string, fields = {}): Promise<Response> => {
    const subject = { name, uid: name, role: 'model', expiresMs: undefined };
    const key = await new AccessTokens(() => [signer]).sign(subject, undefined);
    return post({ model: 'a', ...fields }, { headers: { authorization: `Bearer ${key}` } });
  };
  const texts = Object.keys(keys.tokens).map((name) => textOf(postAs(name)));
  expect(await Promise.all(texts)).toEqual(['a', 'c', 'b']);
  for (const field of ['models', 'Fallbacks', 'context_window_fallbacks']) {
    const responses = await Promise.all(['two', 'all'].map((name) => postAs(name, { [field]: ['b'] })));
    expect(responses.map(({ status }) => status)).toEqual([400, 200]);
  }
});

test('a body above the limit is refused, with or without a length', async () => {
  const { post } = await gateways({ a: {} }, { bodyMax: 1_000 });
  const body = new Blob(['x'.repeat(1_001)]);
  expect(await errorOf(post({}, { body }))).toBe('413 request_too_large');
  expect(await errorOf(post({}, { body: body.stream(), duplex: 'half' }))).toBe('413 request_too_large');
});

test('all bodies share one budget, which a closed request returns', async () => {
  const { bodiesBytesMax, bodyBytesMax } = gatewayLimits;
  const { post, used } = await gateways({ a: { onDemand: 'asleep' }, b: { on: { near: await says('b') } } });
  const body = Buffer.alloc(bodyBytesMax, ' ');
  body.write('{"model":"a"}');
  const leaving = new AbortController();
  const length = bodiesBytesMax / bodyBytesMax;
  const held = Promise.allSettled(Array.from({ length }, () => post({}, { body, signal: leaving.signal })));
  await until('all are held', async () => (await used())?.['a'] === length);
  expect(await errorOf(post({ model: 'b' }))).toBe('503 gateway_overloaded');
  leaving.abort();
  await held;
  await until('memory is free', async () => (await textOf(post({ model: 'b' }))) === 'b');
});
