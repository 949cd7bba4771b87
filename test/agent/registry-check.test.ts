// The client of registries, against the responses that only some of them give. test/apps/updates.test.ts uses a real one.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { findNewestImage } from '../../agent/updates/newest-image.ts';
import { Registry, type RegistryOptions } from '../../agent/updates/registry.ts';
import { highestTag, isTagRange } from '../../src/model/services/tag-ranges.ts';

const tags =
  '1.9 2 2.1 2.1.7 2.9.0 2.10.0 2.11.0-rc1 2.12-alpine v2.13.0 3.0.0 0.3.1 0.3.9 0.4.0 latest'.split(' ');

test.each([
  ['2.1', '^2', '2.10.0'],
  ['2.1', '~2.1', '2.1.7'],
  ['1.9', '2.x', '2.10.0'],
  ['1.9', '>= 2 <2.10', '2.9.0'],
  ['1.9', '<=2.1', '2.1.7'],
  ['1.9', '>2', '3.0.0'],
  ['1.9', '*', '3.0.0'],
  ['0.3.1', '^0.3', '0.3.9'],
  ['2.0-alpine', '^2', '2.12-alpine'],
  ['v2.0.0', '^2', 'v2.13.0'],
  ['3.0.0', '^2', '3.0.0'],
  ['latest', '^2', 'latest'],
])('from %s, the range %s leads to %s', (current, range, expected) => {
  expect([isTagRange(range), highestTag(current, tags, range)]).toEqual([true, expected]);
});

test.each(['', 'two', '^2 || ^3', '^', '2.x.1'])('"%s" is no range', (range) => {
  expect(isTagRange(range)).toBe(false);
});

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const login = { username: 'ann', password: 'a:b' };
const open = (host: string, options: Partial<RegistryOptions> = {}): Registry =>
  new Registry({
    host,
    repository: 'team/app',
    login,
    ca: undefined,
    isInsecure: true,
    signal: AbortSignal.timeout(60_000),
    ...options,
  });

const digestOf = (text: string): string => `sha256:${createHash('sha256').update(text).digest('hex')}`;
const indexOf = (images: Record<string, string>): string =>
  JSON.stringify({
    manifests: Object.entries(images).map(([architecture, digest]) => ({
      digest,
      platform: { os: 'linux', architecture },
    })),
  });

/** Like Docker Hub, it needs a token. Returns its host and the requests that had one. */
async function hub(indexes: Record<string, string>): Promise<{ host: string; requests: string[] }> {
  const requests: string[] = [];
  const host: string = await serve(({ method, url = '', headers }, response) => {
    const { pathname, searchParams } = new URL(url, 'http://hub');
    if (pathname === '/token') {
      const isKnown =
        headers.authorization === `Basic ${btoa('ann:a:b')}` && searchParams.get('service') === 'a, b';
      return response
        .writeHead(isKnown ? 200 : 401)
        .end(JSON.stringify({ access_token: searchParams.get('scope') }));
    }
    if (headers.authorization !== 'Bearer repository:team/app:pull')
      return response
        .writeHead(401, { 'www-authenticate': `Bearer realm="http://${host}/token",service="a, b"` })
        .end();
    requests.push(`${method} ${pathname.split('/')[4]}`);
    if (pathname.endsWith('/tags/list')) {
      const names = Object.keys(indexes);
      const at = names.indexOf(searchParams.get('last') ?? '') + 1;
      if (at + 1 < names.length) response.setHeader('link', `<${pathname}?last=${names[at]}>; rel="next"`);
      return response.end(JSON.stringify({ tags: [names[at]] }));
    }
    const name = pathname.split('/').at(-1) ?? '';
    const body = indexes[name] ?? Object.values(indexes).find((one) => digestOf(one) === name);
    if (body === undefined) return response.writeHead(404).end('an internal page');
    const type = 'application/vnd.oci.image.index.v1+json';
    return response
      .writeHead(200, { 'content-type': type, 'docker-content-digest': digestOf(body) })
      .end(body);
  });
  return { host, requests };
}

const [first, second] = [indexOf({ amd64: 'a1', arm64: 'b1' }), indexOf({ amd64: 'a1', arm64: 'b2' })];
const question = { current: [digestOf(first)], architectures: ['x64'] };

test('an unchanged image, and one that was seen, cost only a HEAD', async () => {
  const { host, requests } = await hub({ '1.0': first, '1.1': second });
  expect(await findNewestImage(open(host), '1.0', question)).toMatchObject({ isCurrent: true });
  await findNewestImage(open(host), '1.1', { ...question, seen: digestOf(second) });
  expect(requests).toEqual(['HEAD manifests', 'HEAD manifests']);
});

test('a range reads all pages of tags, and only the architectures in use decide whether an index is new', async () => {
  const { host } = await hub({ '1.0': first, '2.0': first, '1.10': second, '1.9': first });
  const find = (more: object) => findNewestImage(open(host), '1.0', { ...question, range: '^1', ...more });
  expect(await find({})).toEqual({ tag: '1.10', digest: digestOf(second), isCurrent: true });
  expect(await find({ current: ['a1'] })).toMatchObject({ isCurrent: true });
  expect(await find({ architectures: ['x64', 'arm64'] })).toMatchObject({ isCurrent: false });
  expect(await find({ current: [digestOf('removed')] })).toMatchObject({ isCurrent: false });
  await expect(find({ architectures: ['arm'] })).rejects.toThrow('the tag 1.10 has no image for arm');
});

test('errors name their cause, and quote no response', async () => {
  const { host } = await hub({ '1.0': first });
  await expect(open(host).describe('2')).rejects.toThrow(/^the registry has no such image or tag$/);
  await expect(open(host, { login: undefined }).describe('1.0')).rejects.toThrow('needs a login');
  await expect(open(host, { login: { ...login, password: 'c' } }).describe('1.0')).rejects.toThrow(
    'refuses the login',
  );
  await expect(open(host, { isInsecure: false }).describe('1.0')).rejects.toMatchObject({ code: 'EPROTO' });
});

test('a redirect to another host gets no credentials, and a manifest without the header gives its digest', async () => {
  const seen: unknown[] = [];
  const mirror = await serve(
    ({ headers }, response) => (seen.push(headers.authorization), response.end(first)),
  );
  const host = await serve(({ headers, url }, response) =>
    (headers.authorization === undefined
      ? response.writeHead(401, { 'www-authenticate': 'Basic realm="registry"' })
      : response.writeHead(307, { location: `http://${mirror}${url}` })
    ).end(),
  );
  expect((await open(host).describe('1.0')).digest).toBe(digestOf(first));
  expect(seen).toEqual([undefined, undefined]);
});
