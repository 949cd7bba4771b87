// How a check passes over stray tags, and what that costs of a registry's pull limit.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { findNewestImage } from '../../agent/updates/newest-image.ts';
import { Registry } from '../../agent/updates/registry.ts';
import type { FoundImage, RegistryQuestion } from '../../src/protocol/agent/updates.ts';

/** By tag: the age of its image in days, or what the image has in place of a date. The first one runs. */
type Ages = Readonly<Record<string, number | string | undefined>>;

interface Hub {
  /** The pulls that are left of 100. Each GET of a manifest is one. */
  pulls: number;
  listsTags: boolean;
  find(question?: Partial<RegistryQuestion>): Promise<FoundImage>;
}

async function hubWith(ages: Ages): Promise<Hub> {
  const contents = new Map<string, string>();
  const store = (content: object): { digest: string } => {
    const digest = `sha256:${createHash('sha256').update(JSON.stringify(content)).digest('hex')}`;
    contents.set(digest, JSON.stringify(content));
    return { digest };
  };
  const digests = new Map(
    Object.entries(ages).map(([tag, age]) => {
      const created = typeof age === 'number' ? new Date(Date.now() - age * 86_400_000) : age;
      const image = {
        ...store({ config: store({ tag, created }) }),
        platform: { os: 'linux', architecture: 'amd64' },
      };
      const attestation = { ...store({ config: store({}) }), platform: { os: 'unknown' } };
      return [tag, store({ manifests: [attestation, image] }).digest];
    }),
  );
  const server = createServer(({ method, url = '' }, response) => {
    const [kind, name = ''] = url.split('/').slice(3);
    if (kind === 'tags')
      return response.writeHead(hub.listsTags ? 200 : 404).end(JSON.stringify({ tags: [...digests.keys()] }));
    const digest = digests.get(name) ?? name;
    if (kind === 'manifests' && method === 'GET') hub.pulls--;
    const limits = { 'ratelimit-limit': '100;w=21600', 'ratelimit-remaining': `${hub.pulls};w=21600` };
    const type = contents.get(digest)?.includes('manifests') ? 'index' : 'manifest';
    return response
      .writeHead(contents.has(digest) ? 200 : 404, {
        'content-type': `application/vnd.oci.image.${type}.v1+json`,
        'docker-content-digest': digest,
        ...(kind === 'manifests' && limits),
      })
      .end(contents.get(digest));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const [[own, running] = ['', '']] = digests;
  const hub: Hub = {
    pulls: 100,
    listsTags: true,
    find: (question) => {
      const registry = new Registry({
        host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
        repository: 'app',
        login: undefined,
        ca: undefined,
        isInsecure: true,
        signal: AbortSignal.timeout(60_000),
        sleep: async () => {},
      });
      return findNewestImage(registry, own, {
        current: [running],
        architectures: ['x64'],
        dates: {},
        ...question,
      });
    },
  };
  return hub;
}

test.each<[string, Ages, string, string?]>([
  ['is older than the one that runs', { '1.2': 60, '1.8': 425 }, '1.2', '1.8'],
  ['hides a release', { '1.2': 60, '1.3': 10, '1.8': 425 }, '1.3', '1.8'],
  ['is older than a release', { '1.2': 900, '1.3': 200, '1.7': 700, '1.8': 690 }, '1.3', '1.8'],
  ['is a little older than a backport', { '1.2': 40, '1.3': 120 }, '1.3'],
  ['is old, like all others', { '1.2': 900, '1.3': 800, '1.4': 700 }, '1.4'],
  ['has the date of a reproducible build', { '1.2': 60, '1.3': '1970-01-01T00:00:00Z' }, '1.3'],
  ['has the date of a buildpack', { '1.2': 60, '1.3': '1980-01-01T00:00:01Z' }, '1.3'],
  ['has no date', { '1.2': 60, '1.3': undefined }, '1.3'],
  ['follows one without a date', { '1.2': undefined, '1.3': 425 }, '1.3'],
])('the choice if the highest image %s', async (_case, ages, tag, stray) => {
  const hub = await hubWith(ages);
  expect(await hub.find({ range: '^1' })).toMatchObject({ tag, stray });
  expect(await hub.find()).toMatchObject({ tag: '1.2', higher: tag === '1.2' ? undefined : tag, stray });
});

test('the tag stands in for an image that runs, and that the registry has dropped', async () => {
  const hub = await hubWith({ '1.2': 60, '1.8': 425 });
  expect(await hub.find({ range: '^1', current: ['sha256:gone'] })).toMatchObject({ tag: '1.2' });
});

test('a check that knows the last response costs no pull', async () => {
  const hub = await hubWith({ '1.2': 60, '1.3': 10, '1.8': 425 });
  const { digest: seen, dates } = await hub.find({ range: '^1' });
  const { pulls } = hub;
  expect(await hub.find({ range: '^1', seen, dates })).toMatchObject({ tag: '1.3', dates });
  expect(hub.pulls).toBe(pulls);
});

test('a search that only reports leaves half of the pull limit, and fails no check', async () => {
  const hub = await hubWith({ '1.2': 60, '1.3': 10 });
  hub.pulls = 50;
  expect(await hub.find()).toMatchObject({
    isCurrent: true,
    unsearched: expect.stringContaining('pull limit'),
  });
  expect(hub.pulls).toBe(50);
  expect(await hub.find({ range: '^1' })).toMatchObject({ tag: '1.3' });
  hub.listsTags = false;
  expect(await hub.find()).toMatchObject({ isCurrent: true, unsearched: expect.any(String) });
});
