// Transmission behind an OpenVPN sidecar. It gets torrents through its RPC, and can download them only through the tunnel.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { until } from '../../e2e/until.ts';
import { contentOf, type Data, digestOf, overwrite, type RealApp, type Site } from '../app.ts';
import { curl, json, locate, requestJson } from '../clients.ts';
import { images } from './images.ts';
import { seed, startProvider } from './provider.ts';

interface Torrent {
  readonly name: string;
  readonly status: number;
  readonly haveValid: number;
  readonly totalSize: number;
  readonly errorString: string;
}

const statuses = { waitsForCheck: 1, checking: 2, seeding: 6 };

async function call<T>(site: Site, method: string, args: object = {}): Promise<T> {
  const url = locate(site, 9_091, '/transmission/rpc', 'ada:password-of-ada');
  const refusal = await curl('--include', url);
  const session = /^X-Transmission-Session-Id: \w+/im.exec(refusal)?.[0] ?? assert.fail(refusal);
  const body = json({ method, arguments: args });
  const response = await requestJson<{ result: string; arguments: T }>('--header', session, ...body, url);
  assert.equal(response.result, 'success');
  return response.arguments;
}

async function torrentsOf(site: Site): Promise<readonly Torrent[]> {
  const fields = ['name', 'status', 'haveValid', 'totalSize', 'errorString'];
  return (await call<{ torrents: Torrent[] }>(site, 'torrent-get', { fields })).torrents;
}

async function write(site: Site, batch: string): Promise<Data> {
  const content = contentOf(`download ${batch}`, 1_000_000);
  await seed(batch, content, async (torrent) => {
    await call(site, 'torrent-add', { metainfo: torrent.toString('base64') });
    await until(`Transmission has downloaded ${batch}`, async () => {
      const found = (await torrentsOf(site)).find(({ name }) => name === batch);
      assert.ok(found?.status === statuses.seeding, JSON.stringify(found));
      return true;
    });
  });
  return { [`torrent ${batch}`]: `${content.length} bytes`, [`file ${batch}`]: digestOf(content) };
}

async function read(site: Site): Promise<Data> {
  const data: Record<string, string> = {};
  for (const { name, haveValid } of await torrentsOf(site)) data[`torrent ${name}`] = `${haveValid} bytes`;
  const sums = await site.exec('daemon', 'cd /downloads/complete; sha256sum *');
  for (const line of sums.split('\n')) data[`file ${line.slice(66)}`] = line.slice(0, 64);
  return data;
}

async function verify(site: Site): Promise<void> {
  await call(site, 'torrent-verify');
  const verified = await until('Transmission has verified its torrents', async () => {
    const torrents = await torrentsOf(site);
    const isBusy = torrents.some(({ status }) =>
      [statuses.waitsForCheck, statuses.checking].includes(status),
    );
    return !isBusy && torrents;
  });
  assert.notEqual(verified.length, 0, 'it has no torrents');
  for (const { name, haveValid, totalSize, errorString } of verified) {
    assert.equal(haveValid, totalSize, `${name} has ${haveValid} of ${totalSize} valid bytes`);
    assert.equal(errorString, '');
  }
}

export const transmission: RealApp = {
  name: 'transmission',
  images,
  update: 'update.yaml',
  host: 'transmission.home.test',
  supply: (directory) => startProvider(join(directory, 'vpn')),
  probe: torrentsOf,
  write,
  read,
  checks: [
    {
      name: 'verify',
      run: verify,
      damage: {
        service: 'daemon',
        script: overwrite('$(ls -d /downloads/complete/* | head -1)', 100_000),
        finding: /has \d+ of \d+ valid bytes/,
      },
    },
  ],
};
