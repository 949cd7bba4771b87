// Which route a request takes, and what the options of routes do.

import http from 'node:http';
import { gunzipSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import { InFlight } from '../../../src/proxy/http/in-flight.ts';
import { parsePath } from '../../../src/proxy/http/paths.ts';
import { until } from '../../dispatcher/harness.ts';
import { type Rig, startRig } from './rig.ts';

/** Services that answer with their name and what they were asked for. */
async function withServices(...names: string[]): Promise<Rig> {
  const rig = await startRig();
  for (const name of names) await rig.serve(name, ({ url }, response) => void response.end(`${name} ${url}`));
  return rig;
}

const bodyOf = async (rig: Rig, host: string, path: string): Promise<string> => {
  const { status, body } = await rig.ask(path, { headers: { host } });
  return status === 200 ? body : String(status);
};

test('the exact host goes before `*.`, and both before every other host; then the longest path counts', async () => {
  const rig = await withServices('any', 'below', 'shop', 'api');
  rig.route({ service: 'any' });
  rig.route({ host: '*.example.org', service: 'below' });
  rig.route({ host: 'shop.example.org', service: 'shop', path: '/' });
  rig.route({ host: 'shop.example.org', service: 'api', path: '/api' });
  rig.route({ host: 'only.example.org', service: 'api', path: '/api' });
  expect(await bodyOf(rig, 'Shop.Example.ORG:8080', '/')).toBe('shop /');
  expect(await bodyOf(rig, 'shop.example.org', '/api')).toBe('api /api');
  expect(await bodyOf(rig, 'shop.example.org', '/api/x?y=/')).toBe('api /api/x?y=/');
  expect(await bodyOf(rig, 'shop.example.org', '/apis')).toBe('shop /apis');
  expect(await bodyOf(rig, 'a.b.example.org', '/')).toBe('below /');
  expect(await bodyOf(rig, 'example.org', '/')).toBe('any /');
  expect(await bodyOf(rig, 'only.example.org', '/')).toBe('404');
});

test('no spelling of a path leads past its route', async () => {
  const rig = await withServices('open', 'guarded');
  rig.route({ service: 'open' });
  rig.route({ service: 'guarded', path: '/admin' });
  for (const path of ['/x/../admin', '/%61dmin/', '//admin', '/x/%2e%2E/admin', '/admin;a=1', '/./admin'])
    expect(await bodyOf(rig, 'a', path)).toMatch(/^guarded /);
  for (const path of ['/admin%2Fusers', '/%2fadmin', '/admin%5cusers', '/;a=1/admin'])
    expect(await bodyOf(rig, 'a', path)).toBe(`guarded ${path}`);
  for (const path of ['/x%2f..%2fadmin', '/x/..;/admin', '/x\\..\\admin', '/x%5c%2e%2e/admin'])
    expect(await bodyOf(rig, 'a', path)).toBe('400');
  expect(await bodyOf(rig, 'a', '/@scope%2fname//x/%E2%82%AC?a=..%2f')).toBe(
    'open /@scope%2fname//x/%E2%82%AC?a=..%2f',
  );
});

test('dots are taken out of paths as RFC 3986 says', () => {
  expect(parsePath('/a/b/c/./../../g')?.target).toBe('/a/g');
  expect(parsePath('/../..')?.target).toBe('/');
  expect(parsePath('/a/b/..')?.target).toBe('/a/');
  expect(parsePath('/.well-known/a.b/...')?.target).toBe('/.well-known/a.b/...');
});

test('`port` names the port of the service', async () => {
  const rig = await withServices('web');
  rig.route({ service: 'web' });
  rig.route({ service: 'web', path: '/admin', port: 'admin' });
  expect(await bodyOf(rig, 'a', '/')).toBe('web /');
  expect([...rig.backends.asked]).toEqual([undefined]);
  expect(await bodyOf(rig, 'a', '/admin')).toBe('web /admin');
  expect([...rig.backends.asked]).toEqual([undefined, 'admin']);
});

test('`strip` takes the path of the route away', async () => {
  const rig = await withServices('web');
  rig.route({ service: 'web', path: '/app', strip: true });
  expect(await bodyOf(rig, 'a', '/app/x?y')).toBe('web /x?y');
  expect(await bodyOf(rig, 'a', '/app?y')).toBe('web /?y');
  expect(await bodyOf(rig, 'a', '/app')).toBe('web /');
});

test('`redirect` sends clients elsewhere, with their path if it has none', async () => {
  const rig = await startRig();
  rig.route({ redirect: 'https://example.org', host: 'a' });
  rig.route({ redirect: 'https://example.org/moved', host: 'b' });
  const where = async (host: string): Promise<unknown> => {
    const { status, headers } = await rig.ask('/x?y', { headers: { host } });
    return [status, headers.location];
  };
  expect(await where('a')).toEqual([308, 'https://example.org/x?y']);
  expect(await where('b')).toEqual([308, 'https://example.org/moved']);
});

test('`headers` and `requestHeaders` set and remove headers', async () => {
  const rig = await startRig();
  rig.route({
    service: 'web',
    headers: { 'X-Frame-Options': 'DENY', Server: '' },
    requestHeaders: { 'X-Tenant': 'one', Cookie: '' },
  });
  await rig.serve('web', ({ headers }, response) => {
    response.writeHead(200, { server: 'x', 'x-frame-options': 'ALLOW' });
    response.end(JSON.stringify([headers['x-tenant'], headers.cookie]));
  });
  const { headers, body } = await rig.ask('/', { headers: { cookie: 'a=1', 'x-tenant': 'forged' } });
  expect(body).toBe('["one",null]');
  expect([headers['x-frame-options'], headers.server]).toEqual(['DENY', undefined]);
});

test('`auth` asks for a user of the secret, and lets nobody in without it', async () => {
  const rig = await withServices('web');
  rig.route({ service: 'web', auth: 'staff' });
  const ask = async (auth?: string): Promise<number> =>
    (await rig.ask('/', auth === undefined ? {} : { auth })).status;
  expect(await ask('ann:secret')).toBe(503);
  rig.setSecret('staff', 'ann:secret\nbob:pass:word\n');
  expect(await ask()).toBe(401);
  expect(await ask('ann:wrong')).toBe(401);
  expect(await ask('ann:secret')).toBe(200);
  expect(await ask('bob:pass:word')).toBe(200);
});

test('`allow` refuses other addresses', async () => {
  const rig = await withServices('web');
  rig.route({ service: 'web', allow: ['10.0.0.0/8', '::1', '127.0.0.0/', '0.0.0.0/later'], host: 'a' });
  rig.route({ service: 'web', allow: ['127.0.0.0/8'], host: 'b' });
  expect(await bodyOf(rig, 'a', '/')).toBe('403');
  expect(await bodyOf(rig, 'b', '/')).toBe('web /');
});

test('`bodyMax` also counts bodies that do not say how long they are', async () => {
  const rig = await withServices('web');
  rig.route({ service: 'web', bodyMax: 1_000 });
  const headers = { 'transfer-encoding': 'chunked' };
  expect((await rig.ask('/', { method: 'POST', body: 'x'.repeat(1_000), headers })).status).toBe(200);
  expect((await rig.ask('/', { method: 'POST', body: 'x'.repeat(1_001) })).status).toBe(413);
  const rig2 = await startRig();
  rig2.route({ service: 'slow', bodyMax: 1_000 });
  await rig2.serve('slow', (request, response) => void request.resume().on('end', () => response.end()));
  expect((await rig2.ask('/', { method: 'POST', body: 'x'.repeat(1_001), headers })).status).toBe(413);
});

test('`sticky` keeps a client with its replica while that serves', async () => {
  const rig = await startRig();
  rig.route({ service: 'web', sticky: true });
  for (const name of ['one', 'two']) await rig.serve('web', (_, response) => void response.end(name));
  const first = await rig.ask('/');
  const cookie = (first.headers['set-cookie']?.[0] ?? '').split(';')[0] ?? '';
  for (let i = 0; i < 4; i += 1) {
    const again = await rig.ask('/', { headers: { cookie: `a=1; ${cookie}` } });
    expect([again.body, again.headers['set-cookie']]).toEqual([first.body, undefined]);
  }
  rig.backends.replicas.delete(cookie.split('=')[1] ?? '');
  expect((await rig.ask('/', { headers: { cookie } })).body).not.toBe(first.body);
});

test('`canary` gives its share of the clients to another service, and each client stays', async () => {
  const rig = await withServices('web', 'next');
  rig.route({ service: 'web', canary: { service: 'next', percent: 40 } });
  for (const [share, service] of [
    ['39', 'next'],
    ['40', 'web'],
  ]) {
    const { body, headers } = await rig.ask('/', { headers: { cookie: `orion-canary=${share}` } });
    expect([body, headers['set-cookie']]).toEqual([`${service} /`, undefined]);
  }
  const { body, headers } = await rig.ask('/');
  const share = Number(/orion-canary=(\d+)/.exec(headers['set-cookie']?.[0] ?? '')?.[1]);
  expect(body).toBe(share < 40 ? 'next /' : 'web /');
});

test('`compress` sends text as gzip to clients that accept it', async () => {
  const rig = await startRig();
  const text = 'orion '.repeat(10_000);
  rig.route({ service: 'web', compress: true });
  await rig.serve('web', ({ url }, response) => {
    response.writeHead(200, { 'content-type': url === '/image' ? 'image/png' : 'text/html', etag: '"1"' });
    response.end(text);
  });
  const read = async (path: string, accepted: string): Promise<[http.IncomingHttpHeaders, Buffer]> =>
    new Promise((resolve) => {
      const headers = { 'accept-encoding': accepted };
      http.get({ port: rig.http, host: '127.0.0.1', path, headers, agent: false }, (response) => {
        const pieces: Buffer[] = [];
        response.on('data', (piece: Buffer) => pieces.push(piece));
        response.on('end', () => resolve([response.headers, Buffer.concat(pieces)]));
      });
    });
  const [headers, body] = await read('/', 'br, gzip');
  expect(headers).toMatchObject({ 'content-encoding': 'gzip', vary: 'Accept-Encoding', etag: 'W/"1"' });
  expect(gunzipSync(body).toString() === text).toBe(true);
  expect((await read('/', 'gzip;q=0'))[0]['content-encoding']).toBeUndefined();
  expect((await read('/image', 'gzip'))[1].length).toBe(text.length);
});

test('`maintenance` and `errorPage` say what the owner wants to say', async () => {
  const rig = await startRig();
  rig.route({ service: 'web', maintenance: true, errorPage: '<h1>Back at ten</h1>' });
  expect(await rig.ask('/')).toMatchObject({ status: 503, body: '<h1>Back at ten</h1>' });
});

test('a service without a replica is answered with the reason and what helps, and nothing is kept', async () => {
  const rig = await startRig();
  rig.route({ service: 'web' });
  const added = vi.spyOn(InFlight.prototype, 'add');
  const deleted = vi.spyOn(InFlight.prototype, 'delete');
  const { status, body } = await rig.ask('/', { headers: { accept: 'text/html' } });
  expect([status, /No replica of web .*<code>orion why web<\/code>/.test(body)]).toEqual([503, true]);
  expect(added).toHaveBeenCalledTimes(2); // the connection and its request
  await until(() => added.mock.calls.every(([one]) => deleted.mock.calls.some(([other]) => other === one)));
});

test('`timeoutSeconds` ends a request at a silent replica', async () => {
  const rig = await startRig();
  rig.route({ service: 'web', timeoutSeconds: 1 });
  await rig.serve('web', () => {});
  expect(await rig.ask('/')).toMatchObject({ status: 504, body: expect.stringContaining('timeoutSeconds') });
  expect(rig.backends.outcomes).toEqual(['web-0 failed']);
});

test.each([
  ['/login?next=/', '/app/login?next=/'],
  ['/apple', '/app/apple'],
  ['https://Shop.test/login', 'https://Shop.test/app/login'],
  ['/app/login', '/app/login'],
  ['/app?a', '/app?a'],
  ['login', 'login'],
  ['//other.test/login', '//other.test/login'],
])(
  'with `strip`, the service gets the prefix, and its redirect to %s leads to %s',
  async (sent, location) => {
    const rig = await startRig();
    rig.route({ service: 'web', path: '/app', strip: true });
    await rig.serve('web', ({ headers }, response) =>
      response.writeHead(302, { location: sent }).end(headers['x-forwarded-prefix']),
    );
    expect(await rig.ask('/app/', { headers: { host: 'shop.test' } })).toMatchObject({
      headers: { location },
      body: '/app',
    });
  },
);
