// Static sites: what clients get from a folder.

import { once } from 'node:events';
import { mkdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { Agent, createServer, type IncomingMessage, request, type RequestOptions } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { brotliDecompressSync, gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { Site, type SiteOptions } from '../../agent/runtimes/static/responses.ts';
import { ArchivePeer } from './archive-peer.ts';
import { agentFor, assigned, gateway, script, temporaryDirectory } from './rig.ts';

const script5000 = 'console.log("line");\n'.repeat(250);

const files = {
  'index.html': '<h1>home</h1>',
  'about.html': '<h1>about</h1>',
  'guide/index.html': '<h1>guide</h1>',
  'empty/note.txt': 'a folder without a page',
  'app.js': script5000,
  'ready.css': 'a { }',
  'ready.css.br': 'made before',
  '.env': 'SECRET=1',
  '.git/config': 'url',
  '.well-known/security.txt': 'Contact: me',
  'nothing.txt': '',
};

type Get = (
  path: string,
  headers?: RequestOptions['headers'],
  method?: string,
) => Promise<{ status: number | undefined; headers: IncomingMessage['headers']; body: Buffer }>;

const client =
  (port: number): Get =>
  async (path, headers = {}, method = 'GET') => {
    const asked = request({ port, host: '127.0.0.1', path, headers, method, agent: false }).end();
    const [response] = (await once(asked, 'response')) as [IncomingMessage];
    return { status: response.statusCode, headers: response.headers, body: await buffer(response) };
  };

async function siteOf(
  more: Readonly<Record<string, string>> = {},
  options: Partial<SiteOptions> = {},
): Promise<{ readonly folder: string; readonly get: Get }> {
  const folder = join(temporaryDirectory(), 'site');
  for (const [path, text] of Object.entries({ ...files, ...more })) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  const site = new Site({ folder, ...options });
  const server = createServer((asked, response) => void site.answer(asked, response));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return { folder, get: client((server.address() as AddressInfo).port) };
}

test.each([
  ['/', 200, 'text/html; charset=utf-8', '<h1>home</h1>'],
  ['/?a=b', 200, 'text/html; charset=utf-8', '<h1>home</h1>'],
  ['/about', 200, 'text/html; charset=utf-8', '<h1>about</h1>'],
  ['/guide/', 200, 'text/html; charset=utf-8', '<h1>guide</h1>'],
  ['/nothing.txt', 200, 'text/plain; charset=utf-8', ''],
  ['/.well-known/security.txt', 200, 'text/plain; charset=utf-8', 'Contact: me'],
  ['/empty/', 404, 'text/plain; charset=utf-8', 'There is no such page.\n'],
  ['/.env', 404, 'text/plain; charset=utf-8', 'There is no such page.\n'],
  ['/.git/config', 404, 'text/plain; charset=utf-8', 'There is no such page.\n'],
  ['/..%2foutside', 400, 'text/plain; charset=utf-8', 'This path is malformed.\n'],
  ['/../outside', 404, 'text/plain; charset=utf-8', 'There is no such page.\n'],
  ['/link', 404, 'text/plain; charset=utf-8', 'There is no such page.\n'],
  ['/%ff', 400, 'text/plain; charset=utf-8', 'This path is malformed.\n'],
])('%s is answered with %i', async (path, status, type, text) => {
  const { folder, get } = await siteOf();
  writeFileSync(join(folder, '../outside'), 'private');
  symlinkSync('../outside', join(folder, 'link'));
  const { headers, body, ...answer } = await get(path);
  expect({ ...answer, type: headers['content-type'], text: body.toString() }).toEqual({ status, type, text });
});

test('a folder is asked for with a slash at its end, relative to where the client is', async () => {
  const { get } = await siteOf();
  expect(await get('/guide?a=b')).toMatchObject({ status: 301, headers: { location: './guide/?a=b' } });
});

test('`fallback` answers paths without a file, but no missing script', async () => {
  const { get } = await siteOf({}, { fallback: 'index.html' });
  expect((await get('/users/jo.doe')).body.toString()).toBe('<h1>home</h1>');
  expect(await get('/old.js')).toMatchObject({ status: 404 });
  expect(await get('/.env')).toMatchObject({ status: 404 });
});

test('a page named 404.html is shown for what is missing', async () => {
  const { get } = await siteOf({ '404.html': 'lost' });
  const { status, body } = await get('/nowhere');
  expect([status, body.toString()]).toEqual([404, 'lost']);
});

test('a client that has a file is told so, until the file changes', async () => {
  const { folder, get } = await siteOf({}, { maxAgeSeconds: 60 });
  const { headers } = await get('/about.html');
  expect(headers['cache-control']).toBe('public, max-age=60');
  const { etag = '', 'last-modified': time = '' } = headers;
  expect(await get('/about.html', { 'if-none-match': `"x", W/${etag}` })).toMatchObject({ status: 304 });
  expect(await get('/about.html', { 'if-modified-since': time })).toMatchObject({ status: 304 });
  writeFileSync(join(folder, 'about.html'), '<h1>After</h1>');
  utimesSync(join(folder, 'about.html'), new Date(time), new Date(time)); // size and time as before
  expect(await get('/about.html', { 'if-none-match': etag })).toMatchObject({ status: 200 });
});

test('a part of a file is sent alone', async () => {
  const { get } = await siteOf();
  const part = async (range: string, more = {}): Promise<unknown> => {
    const { status, headers, body } = await get('/app.js', { range, 'accept-encoding': 'gzip', ...more });
    return [status, headers['content-range'], body.length];
  };
  const size = script5000.length;
  expect(await part('bytes=10-19')).toEqual([206, `bytes 10-19/${size}`, 10]);
  expect(await part('bytes=-5')).toEqual([206, `bytes ${size - 5}-${size - 1}/${size}`, 5]);
  expect(await part(`bytes=${size - 2}-`)).toEqual([206, `bytes ${size - 2}-${size - 1}/${size}`, 2]);
  expect(await part(`bytes=${size}-`)).toEqual([416, `bytes */${size}`, expect.any(Number)]);
  expect(await part('bytes=1-2,5-6')).toEqual([200, undefined, size]);
  expect(await part('bytes=1-2', { 'if-range': '"another"' })).toEqual([200, undefined, size]);
});

test('text is compressed for clients that accept it, and files that are compressed already are used', async () => {
  const { get } = await siteOf();
  const gzip = await get('/app.js', { 'accept-encoding': 'gzip, br;q=0' });
  expect(gzip.headers).toMatchObject({ 'content-encoding': 'gzip', vary: 'Accept-Encoding' });
  expect(gunzipSync(gzip.body).toString()).toBe(script5000);
  const brotli = await get('/app.js', { 'accept-encoding': 'gzip, br' });
  expect(brotliDecompressSync(brotli.body).toString()).toBe(script5000);
  expect(new Set([gzip, brotli, await get('/app.js')].map(({ headers }) => headers.etag)).size).toBe(3);
  const ready = await get('/ready.css', { 'accept-encoding': 'br' });
  expect(ready.headers).toMatchObject({
    'content-encoding': 'br',
    'content-type': 'text/css; charset=utf-8',
  });
  expect(ready.body.toString()).toBe('made before');
});

test('HEAD has the headers of GET, and other methods are refused', async () => {
  const { get } = await siteOf();
  const head = await get('/app.js', {}, 'HEAD');
  expect([head.headers['content-length'], head.body.length]).toEqual([String(script5000.length), 0]);
  expect(await get('/app.js', {}, 'POST')).toMatchObject({ status: 405, headers: { allow: 'GET, HEAD' } });
});

test('a static site is served on the port of its replica, and ends with its last answer', async () => {
  const [leader, peer] = await Promise.all([gateway(), ArchivePeer.open()]);
  await agentFor(leader, { peers: [leader.url, peer.url] });
  const large = 'x'.repeat(2e7);
  const source = await peer.take({ 'dist/index.html': 'the site', 'dist/large.bin': large });
  const { command: _command, ...rest } = script('', { ports: [{ name: 'http' }], path: '/dist' });
  const site = { fallback: 'index.html' };
  leader.desire(assigned('a', { ...rest, runtime: 'static', source, static: site }));
  const { ports } = await leader.status('a', { state: 'running', ready: true });
  const { body } = await client(ports['http'] ?? 0)('/any/path');
  expect(body.toString()).toBe('the site');
  const agent = new Agent({ keepAlive: true });
  onTestFinished(() => agent.destroy());
  const asked = request({ port: ports['http'], host: '127.0.0.1', path: '/large.bin', agent }).end();
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  leader.desire();
  await leader.status('a', { state: 'stopping' });
  expect((await buffer(response)).length).toBe(large.length);
  await leader.status('a', { state: 'exited', exitCode: 0 });
});
