// From `orion apply` of a route with `tls: auto` to a certificate that curl accepts, with Debian's pebble as the public authority.

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { nameOfRoute } from '../../src/model/network/route-names.ts';
import type { Certificate } from '../../src/model/objects.ts';
import { newKeyPair } from '../../src/platform/pki/key-pairs.ts';
import { hasKnot, Knot } from '../certificates/knot.ts';
import { hasPebble, Pebble, serverCertificate } from '../certificates/pebble.ts';
import { orion } from '../cli/terminal.ts';
import { journey } from '../journey.ts';
import type { Cluster } from './cluster.ts';
import { startLocked, tokenFor } from './locked.ts';
import { freePorts } from './ports.ts';

let cluster: Cluster;
let pebble: Pebble | undefined;
let knot: Knot | undefined;
let client: OrionClient;
let env: Record<string, string>;
let https: number;

beforeAll(async () => {
  const [http = 0, tls = 0, dns = 0, directory = 0, management = 0, names = 0] = await freePorts(6);
  https = tls;
  const agentArgs = ['--http-port', `${http}`, '--https-port', `${https}`, '--dns-port', `${dns}`];
  const locked = await startLocked({ peers: 1, agents: 1, agentArgs });
  ({ cluster } = locked);
  await cluster.atHighestLevel();
  const token = await tokenFor(cluster, 'ann');
  env = { ORION_TOKEN: token, ORION_CA: locked.signer.certificate };
  client = new OrionClient({ peers: cluster.peerUrls(), ca: locked.signer.certificate, token });
  if (hasKnot) knot = await Knot.start('example.org', names);
  const options = knot === undefined ? {} : { dns: knot.address };
  if (hasPebble) {
    pebble = await Pebble.start({ ports: { http, tls }, own: [directory, management, names], ...options });
  }
});

afterAll(async () => {
  pebble?.stop();
  knot?.stop();
  await cluster.stop();
});

async function apply(hosts: readonly string[], tls = 'auto'): Promise<void> {
  const script = `import { createServer } from 'node:http';
    createServer((request, response) => response.end(request.headers.host)).listen(process.env.PORT);`;
  const manifest = cluster.manifest('shop', [{ name: 'web', script, ports: ['http'] }]) as {
    readonly spec: object;
  };
  const routes = hosts.map((host) => ({ host, path: '/', service: 'web', tls }));
  const file = join(cluster.directory, 'shop.json');
  writeFileSync(file, JSON.stringify({ ...manifest, spec: { ...manifest.spec, routes } }));
  const applied = await orion(['apply', '-f', file, '--peers', cluster.peerUrls().join(',')], env);
  expect(applied.stderr + applied.stdout).toContain('web');
  expect(applied.exitCode).toBe(0);
}

const issued = (name: string): Promise<Certificate> =>
  cluster.until(`there is a certificate ${name}`, async () => {
    const certificate = await client.get('certificates', name);
    if (certificate.status.chain !== undefined) return certificate;
    throw new Error(JSON.stringify(certificate.status));
  });

/** What curl gets that trusts `authority` alone. */
async function curl(host: string, authority: string): Promise<string> {
  const file = join(cluster.directory, 'root.pem');
  writeFileSync(file, authority);
  const address = ['--resolve', `${host}:${https}:127.0.0.1`, `https://${host}:${https}/`];
  const { stdout } = await promisify(execFile)('curl', ['-sS', '--fail', '--cacert', file, ...address]);
  return stdout;
}

journey('a public CA, first without a DNS zone and then with one', (step) => {
  step.skipIf(!hasPebble)(
    'a public authority signs for hosts of routes, by http-01 and by tls-alpn-01',
    async () => {
      const { directory, ca } = pebble as Pebble;
      for (const challenge of ['http-01', 'tls-alpn-01'] as const) {
        await client.putSetting(
          'orion-acme',
          JSON.stringify({ email: 'me@example.org', directory, ca, challenge }),
        );
        const host = `${challenge}.example.org`;
        await apply([host]);
        const { spec, status } = await issued(nameOfRoute({ host, path: '/' }));
        expect(spec).toEqual({ hosts: [host], issuer: 'acme' });
        expect(status.challenges).toBeUndefined();
        const root = await (pebble as Pebble).root();
        expect(await cluster.until('the proxy serves it', () => curl(host, root))).toBe(`${host}:${https}`);
      }
    },
  );

  step.skipIf(!hasPebble || !hasKnot)('a name with * gets its certificate by a record in DNS', async () => {
    const { directory, ca } = pebble as Pebble;
    const { url, texts } = knot as Knot;
    await client.putSetting('orion-acme', JSON.stringify({ directory, ca, dnsSeconds: 0 }));
    const zone = { zone: 'example.org', provider: 'webhook', options: { url } };
    await client.putSetting('orion-dns', JSON.stringify([zone]));
    await apply(['*.example.org']);
    await issued('wildcard-example-org');
    const root = await (pebble as Pebble).root();
    const host = 'any.example.org';
    expect(await cluster.until('the proxy serves it', () => curl(host, root))).toBe(`${host}:${https}`);
    expect(texts).toHaveLength(1);
    const name = '_acme-challenge.example.org';
    const left = await fetch(url, {
      method: 'POST',
      body: JSON.stringify({ action: 'list', name, type: 'TXT' }),
    });
    expect(await left.json()).toEqual({ records: [] });
  });
});

test('the authority of the cluster signs for local names, and can be replaced', async () => {
  await apply(['shop.lan']);
  await issued('shop-lan');
  const { stdout } = await orion(['cert', 'authority', '--peers', cluster.peerUrls().join(',')], env);
  expect(await cluster.until('the proxy serves it', () => curl('shop.lan', stdout))).toBe(
    `shop.lan:${https}`,
  );

  const authority = (...flags: string[]) =>
    orion(['cert', 'authority', ...flags, '--peers', cluster.peerUrls().join(',')], env);
  await cluster.atHighestLevel();
  expect(await authority('--replace')).toMatchObject({ exitCode: 2 });
  expect(await authority()).toMatchObject({ stdout });
  expect(await authority('--replace', '--yes')).toMatchObject({ exitCode: 0 });
  await cluster.until('a new CA has signed', async () => {
    const next = await authority();
    return next.stdout !== stdout && curl('shop.lan', next.stdout);
  });
  await expect(curl('shop.lan', stdout)).rejects.toMatchObject({ code: 60 });
});

test('a route shows a certificate from files; files that do not fit are refused with the reason', async () => {
  const { authority, certificate, privateKey } = await serverCertificate();
  const files = {
    chain: certificate + authority.certificate,
    key: privateKey,
    other: newKeyPair().privateKey,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cluster.directory, name), text);
  const set = (key: string) => {
    const paths = ['--chain', join(cluster.directory, 'chain'), '--key', join(cluster.directory, key)];
    return orion(['cert', 'set', 'own', ...paths, '--peers', cluster.peerUrls().join(',')], env);
  };
  expect((await set('other')).stderr).toContain('matches no certificate of the chain');
  expect((await set('key')).stdout).toMatch(/^certificate\/own set: for localhost, until /);
  await apply(['localhost'], 'own');
  const served = cluster.until('the proxy serves it', () => curl('localhost', authority.certificate));
  expect(await served).toBe(`localhost:${https}`);
});

test('a peer redirects a browser to HTTPS, where the exported cluster CA verifies it', async () => {
  const [api = ''] = cluster.peerUrls();
  const file = join(cluster.directory, 'ca.pem');
  writeFileSync(file, (await orion(['cert', 'authority', '--cluster', '--peers', api], env)).stdout);
  const url = `${api}/services?q=web`;
  const follow = async (...args: string[]): Promise<string> => {
    const output = ['-o', '/dev/null', '-w', '%{http_code} %{url_effective}'];
    return (await promisify(execFile)('curl', ['-sSL', '--cacert', file, ...output, ...args, url])).stdout;
  };
  const browser = ['-H', 'Accept: text/html'];
  expect(await follow(...browser)).toBe(`200 ${url.replace('http:', 'https:')}`);
  expect(await follow()).toBe(`403 ${url}`);
  for (const other of [
    ['-d', 'x'],
    ['-H', 'Authorization: Bearer x'],
    ['-H', 'Host: localhost'],
  ])
    expect(await follow(...browser, ...other)).toBe(`403 ${url}`);
});
