// URLs, credentials and commit statuses of followed repositories. test/gitea has the same against a real server.

import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { parseGitCredentials } from '../../../agent/git/credentials.ts';
import { findForge, projectApiOf, reportStatus } from '../../../agent/git/forges.ts';
import { present } from '../../../src/lib/assert.ts';
import { type GitRemote, parseGitUrl } from '../../../src/model/git-remote.ts';
import { plainTokenWarning, type TokenUse } from '../../../src/model/plain-tokens.ts';
import { serveRaw, upgrade } from '../../platform/raw-server.ts';
import { serve } from './repository.ts';

const parsed = (url: string) => present(parseGitUrl(url), 'the URL is valid');

test.each([
  ['https://example.org:3000/a/b.git', 'https'],
  ['http://[::1]/b', 'http'],
  ['git://example.org/b', 'git'],
  ['ssh://git@example.org:2222/a/b.git', 'ssh'],
  ['git@example.org:a/b.git', 'ssh'],
  ['nas:/srv/b.git', 'ssh'],
  ['file:///srv/b.git', 'file'],
  ['/srv/my app.git', 'file'],
])('%s uses %s', (url, protocol) => expect(parsed(url).protocol).toBe(protocol));

test.each([
  'ext::true',
  'ftp://example.org/b',
  'orion://home/shop',
  '--upload-pack=true',
  'ssh://-v/b',
  '-v@example.org:b',
  'git@example.org:-b',
  'https://ada:token@example.org/b',
  'https://token@example.org/b',
  'https://example.org/b?token=1',
  'ada:token@example.org:b',
  '/srv/b\n',
  '../b.git',
])('%j is refused', (url) => expect(parseGitUrl(url)).toBeUndefined());

test.each<[Partial<TokenUse>, string | undefined]>([
  [{ url: 'http://nas.lan:3000/a.git' }, 'http://nas.lan:3000'],
  [{ url: 'http://localhost.example.org/a.git' }, 'http://localhost.example.org'],
  [{ url: 'http://old.lan/other.git', credentials: 'other' }, 'http://old.lan'],
  [{ url: 'git@nas.lan:a.git', forgeUrl: 'http://nas.lan' }, 'http://nas.lan'],
  [{ url: 'git@nas.lan:a.git', forgeUrl: 'http://nas.lan', forge: 'none' }, undefined],
  [{ url: 'http://nas.lan/a.git', credentials: undefined }, undefined],
  [{ url: 'http://old.lan/other.git' }, undefined],
  [{ url: 'http://[::1]:3000/a.git' }, undefined],
  [{ url: 'http://gitea.orion:3000/a.git' }, undefined],
])('%j needs consent for %s', (change, origin) => {
  const before = { url: 'http://old.lan/a.git', credentials: 'token' };
  expect(
    plainTokenWarning({ ...before, ...change }, before)
      ?.split(' ')
      .at(-1),
  ).toBe(origin);
});

test('a secret holds a token, a key or both, and its error quotes nothing', () => {
  const sshKey = '-----BEGIN OPENSSH PRIVATE KEY-----\nabc\n-----END OPENSSH PRIVATE KEY-----\n';
  expect(parseGitCredentials('s', 't0k\n')).toEqual({ login: { user: 'x-access-token', token: 't0k' } });
  expect(parseGitCredentials('s', sshKey.trim().replaceAll('\n', '\r\n'))).toEqual({ sshKey });
  expect(parseGitCredentials('s', `${sshKey}ada:a:b c`)).toEqual({
    sshKey,
    login: { user: 'ada', token: 'a:b c' },
  });
  for (const wrong of ['', 't0k\nt0k', 'ssh-ed25519 t0k'])
    expect(() => parseGitCredentials('s', wrong)).toThrow(/^the secret "s" must hold(?!.*t0k)/s);
});

test.each<[GitRemote, string]>([
  [{ url: 'git@github.com:a/b.git' }, 'https://api.github.com/repos/a/b'],
  [{ url: 'ssh://git@ssh.github.com:443/a/b' }, 'https://api.github.com/repos/a/b'],
  [{ url: 'https://acme.ghe.com/a/b/' }, 'https://api.acme.ghe.com/repos/a/b'],
  [{ url: 'https://gitlab.com/a/b/c.git' }, 'https://gitlab.com/api/v4/projects/a%2Fb%2Fc'],
  [
    { url: 'git@nas:git/b', forge: 'gitea', forgeUrl: 'http://nas:3000/git/' },
    'http://nas:3000/git/api/v1/repos/git/b',
  ],
])('the API of %j is known without a request', async (remote, api) => {
  const forge = await findForge(remote, parsed(remote.url));
  expect(forge && projectApiOf(forge)).toBe(api);
});

type Reply = readonly [status: number, headers?: Record<string, string>, body?: string];

async function startForge(replies: Readonly<Record<string, Reply>>) {
  const authorized: { readonly authorization: string; readonly body: unknown }[] = [];
  const origin = await serve((request, response) => {
    const { authorization } = request.headers;
    const [status, headers, reply] = replies[request.url ?? ''] ?? [404];
    void text(request).then((body) => {
      if (authorization !== undefined) authorized.push({ authorization, body: JSON.parse(body) });
      return response.writeHead(status, { 'content-type': 'application/json', ...headers }).end(reply);
    });
  });
  const status = {
    commit: 'c1',
    state: 'failure',
    context: 'orion/shop',
    description: `a 🚀\n${'b'.repeat(200)}`,
  } as const;
  const report = (path: string, more = {}) =>
    reportStatus(
      { url: origin + path },
      parsed(origin + path),
      { user: 'ada', token: 't0k' },
      { ...status, ...more },
    );
  return { origin, authorized, report };
}

test.each<[string, string, Record<string, Reply>, string, string]>([
  [
    'GitHub Enterprise',
    '/a/b.git',
    {
      '/api/v3/meta': [401, { 'x-github-enterprise-version': '3.14' }],
      '/api/v3/repos/a/b/statuses/c1': [201],
    },
    'Bearer t0k',
    'failure',
  ],
  [
    'GitLab',
    '/a/b/c.git',
    { '/api/v4/version': [401], '/api/v4/projects/a%2Fb%2Fc/statuses/c1': [201] },
    'Bearer t0k',
    'failed',
  ],
  [
    'GitLab, which has this state already,',
    '/a/b',
    {
      '/api/v4/version': [401],
      '/api/v4/projects/a%2Fb/statuses/c1': [400, {}, '{"message":"Cannot transition status"}'],
    },
    'Bearer t0k',
    'failed',
  ],
  [
    'Gitea below a path',
    '/git/a/b',
    { '/git/api/v1/version': [200], '/git/api/v1/repos/a/b/statuses/c1': [201] },
    `Basic ${btoa('ada:t0k')}`,
    'failure',
  ],
])('%s is recognised, and gets the status', async (_name, path, replies, authorization, state) => {
  const { report, authorized } = await startForge(replies);
  expect(await report(path)).toEqual({ kind: 'reported' });
  expect(authorized).toEqual([
    { authorization, body: { state, context: 'orion/shop', description: `a ${'b'.repeat(138)}` } },
  ]);
});

test('only GitLab gets the branch, and a superseded deployment as cancelled', async () => {
  const gitlab = await startForge({ '/api/v4/version': [401], '/api/v4/projects/a%2Fb/statuses/c1': [201] });
  const gitea = await startForge({ '/api/v1/version': [200], '/api/v1/repos/a/b/statuses/c1': [201] });
  for (const { report } of [gitlab, gitea]) await report('/a/b', { branch: 'feature/x', isCancelled: true });
  expect(gitlab.authorized[0]?.body).toMatchObject({ state: 'canceled', ref: 'feature/x' });
  expect(gitea.authorized[0]?.body).toMatchObject({ state: 'failure' });
  expect(gitea.authorized[0]?.body).not.toHaveProperty('ref');
});

test('a token goes neither to an unknown server, nor with a redirect to another origin', async () => {
  const other = await startForge({});
  expect(await other.report('/a/b')).toEqual({ kind: 'skipped' });
  const { report } = await startForge({
    '/api/v1/version': [200],
    '/api/v1/repos/a/renamed/statuses/c1': [307, { location: '/new' }],
    '/new': [201],
    '/api/v1/repos/a/moved/statuses/c1': [307, { location: other.origin }],
  });
  expect(await report('/a/renamed')).toEqual({ kind: 'reported' });
  await expect(report('/a/moved')).rejects.toThrow(`it redirects to ${other.origin}`);
  expect(other.authorized).toEqual([]);
});

test('an unrequested 101 fails a commit status', async () => {
  const url = `${await serveRaw((socket) => socket.write(upgrade))}/a/b`;
  const status = { commit: 'c1', state: 'success', context: 'orion/shop', description: '' } as const;
  await expect(
    reportStatus({ url, forge: 'gitea' }, parsed(url), { user: 'ada', token: 't0k' }, status),
  ).rejects.toThrow('unexpected protocol upgrade');
});
