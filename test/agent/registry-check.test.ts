// The client of registries, against the responses that only some of them give. test/apps/updates.test.ts uses a real one.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { findNewestImage } from '../../agent/updates/newest-image.ts';
import { Registry, type RegistryOptions } from '../../agent/updates/registry.ts';
import { selfSigned } from '../proxy/http/self-signed.ts';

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
    sleep: async () => {},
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

test.each([
  ['after a response', [503], 0],
  ['at once', [], 1],
])('an insecure registry whose TLS breaks %s reports that error', async (_when, statuses, plainRequests) => {
  const { privateKey: key, chain: cert } = selfSigned('registry.test');
  const left = [...statuses];
  const tls = createTlsServer({ key, cert }, ({ socket }, response) =>
    left.length > 0 ? response.writeHead(left.shift() ?? 0).end() : socket.destroy(),
  );
  let count = 0;
  // Like Go's server, it responds to plain HTTP with status 400.
  const front = createTcpServer((socket) =>
    socket.once('readable', () => {
      const start = socket.read() as Buffer;
      socket.unshift(start);
      if (start.toString().startsWith('HEAD')) {
        count += 1;
        socket.resume().end('HTTP/1.0 400 Bad Request\r\n\r\n');
      } else tls.emit('connection', socket);
    }),
  ).listen(0, '127.0.0.1');
  onTestFinished(() => void front.close());
  await once(front, 'listening');
  const registry = open(`127.0.0.1:${(front.address() as AddressInfo).port}`);
  await expect(registry.describe('1.0')).rejects.toMatchObject({ code: 'ECONNRESET' });
  expect(count).toBe(plainRequests);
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

async function countTags(registry: Registry): Promise<number> {
  let count = 0;
  for await (const page of registry.tags()) count += page.length;
  return count;
}

/** Serves `pages` pages with one tag each. `intercept` returns true if it has dealt with the request. */
const paged = (
  pages: number,
  intercept: (...args: Parameters<RequestListener>) => boolean,
): Promise<string> =>
  serve((request, response) => {
    if (intercept(request, response)) return;
    const page = Number(new URL(request.url ?? '', 'http://hub').searchParams.get('last')) + 1;
    if (page < pages) response.setHeader('link', `<?last=${page}>; rel="next"`);
    response.end(JSON.stringify({ tags: [`${page}`] }));
  });

test('all pages of tags come over one connection, which collects no listeners', async () => {
  const connections = new Set<unknown>();
  const warn = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => warn.mockRestore());
  const host = await paged(600, ({ socket }) => (connections.add(socket), false));
  expect([await countTags(open(host)), connections.size, warn.mock.calls]).toEqual([600, 1, []]);
});

test('a list of tags goes on after a broken connection and a failing gateway', async () => {
  let requests = 0;
  const host = await paged(5, ({ socket }, response) => {
    requests += 1;
    if (requests === 2) socket.destroy();
    if (requests === 4) response.writeHead(502).end();
    return requests === 2 || requests === 4;
  });
  expect(await countTags(open(host))).toBe(5);
});

test('202,000 long tags may come in one response, but a page must not link to itself', async () => {
  const all = Array.from({ length: 202_000 }, (_, at) => `commit-${String(at).padStart(40, '0')}-cuda`);
  const whole = await serve((_request, response) => response.end(JSON.stringify({ tags: all })));
  expect(await countTags(open(whole))).toBe(202_000);
  const endless = await serve((_request, response) =>
    response.writeHead(200, { link: '<?last=a>; rel="next"' }).end('{"tags":["a"]}'),
  );
  await expect(countTags(open(endless))).rejects.toThrow('repeats a page');
});

const noon = 'Mon, 04 Jan 2021 12:00:00 GMT';

test.each([
  ['seconds', 1, { 'retry-after': '7' }, [7_000], 1],
  ['a date', 1, { date: noon, 'retry-after': noon.replace(':00 ', ':30 ') }, [30_000], 1],
  ['no time', 3, {}, [1_000, 2_000, 4_000], 1],
  ['an invalid time', 1, { 'retry-after': 'soon' }, [1_000], 1],
  ['no end', Infinity, { 'retry-after': '0' }, [1_000, 2_000, 4_000, 8_000], 'try again later'],
  ['long pauses', Infinity, { 'retry-after': '40' }, [40_000, 40_000], 'try again later'],
  ['hours', 1, { 'retry-after': '7200' }, [], 'try again in 120 minutes'],
])('the status 429 with %s is retried within bounds', async (_, refusals, headers, expected, result) => {
  let requests = 0;
  const host = await paged(1, (_request, response) => {
    if (++requests <= refusals) response.writeHead(429, headers).end();
    return requests <= refusals;
  });
  const pauses: number[] = [];
  const outcome = await countTags(open(host, { sleep: async (ms) => void pauses.push(ms) })).catch(
    (error: Error) => error.message.replace('the registry limits the rate of requests: ', ''),
  );
  expect([pauses, outcome]).toEqual([expected, result]);
});

test.each([
  ['https://github.com/team/app.git', 'https://github.com/team/app/releases'],
  ['https://github.com/team/app/tree/main/docker', 'https://github.com/team/app/releases'],
  ['https://user:word@gitlab.com/a/b/c/', 'https://gitlab.com/a/b/c/-/releases'],
  ['https://example.org/app', 'https://example.org/app'],
  ['javascript:alert(1)', null],
  [7, null],
])('a new image whose source is %s has the release notes %s', async (source, releaseNotes) => {
  const config = JSON.stringify({ config: { Labels: { 'org.opencontainers.image.source': source } } });
  const image = JSON.stringify({ config: { digest: digestOf(config) } });
  const { host } = await hub({ '1.0': indexOf({ amd64: digestOf(image) }), image, config });
  const found = await findNewestImage(open(host), '1.0', { ...question, wantsNotes: true });
  expect(found).toMatchObject({ isCurrent: false, releaseNotes });
});
