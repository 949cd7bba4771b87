// A proxy that runs as another user than its agent. test/e2e/proxy-takeover.test.ts starts one as such.

import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Isolation } from '../../agent/network/isolation.ts';
import { connectTo, ownUid } from '../../agent/network/proxy-socket.ts';
import { present } from '../../src/lib/assert.ts';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import { newBoxKeys } from '../../src/platform/pki/sealing.ts';
import { openSecret, sealSecretFor } from '../../src/platform/pki/secrets.ts';
import { AccessLog } from '../../src/proxy/access-log.ts';
import type { Answered } from '../../src/proxy/observer.ts';
import { OpenedSecrets } from '../../src/proxy/opened-secrets.ts';
import { until } from '../e2e/until.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

async function isolatedProxy() {
  const directory = await tempDirectory();
  const credentials = new CredentialFile(directory);
  const box = newBoxKeys();
  credentials.replace({ certificates: [], privateKey: '', authorities: [], box });
  const sealed = (name: string, text = `of ${name}`) =>
    sealSecretFor({ generation: 1, publicKey: box.publicKey }, name, Buffer.from(text));
  const isolation = new Isolation(directory, credentials);
  const source = present(isolation.facts(undefined)?.credentials, 'the cluster is secure');
  return { isolation, source, sealed, opened: new OpenedSecrets(() => undefined) };
}

test('the key of the proxy opens its own secrets, and none of a replica', async () => {
  const { isolation, source, sealed, opened } = await isolatedProxy();
  opened.set('pi-1', { source, secrets: isolation.reseal({ route: sealed('route') }) });
  expect(String(opened.get('route'))).toBe('of route');
  expect(() => openSecret('database', sealed('database'), source.box)).toThrow('does not open');
});

test('the agent seals, and the proxy opens, only the secrets that have changed', async () => {
  const { isolation, source, sealed, opened } = await isolatedProxy();
  const kept = sealed('kept');
  const first = isolation.reseal({ kept, changed: sealed('changed'), removed: sealed('removed') });
  opened.set('pi-1', { source, secrets: first });
  const [value] = ['kept', 'changed', 'removed', 'added'].map((name) => opened.get(name));
  const second = isolation.reseal({ kept, changed: sealed('changed', 'new'), added: sealed('added') });
  opened.set('pi-1', { source, secrets: second });
  expect(second['kept']).toEqual(first['kept']); // Sealing is randomised.
  expect(opened.get('kept')).toBe(value);
  const others = ['changed', 'removed', 'added'].map((name) => opened.get(name)?.toString());
  expect(others).toEqual(['new', undefined, 'of added']);
});

test('lines of an access log wait until the agent takes them', async () => {
  const offered: string[] = [];
  const log = new AccessLog({
    directory: () => undefined,
    sender: () => (_, lines) => offered.push(lines) > 1,
    log: () => undefined,
  });
  const request = (url: string) =>
    ({ service: 'web', atMs: 0, durationMs: 0, method: 'GET', url }) as Answered;
  log.add(request('/first'));
  await until('the agent has refused them', () => offered.length === 1);
  log.add(request('/second'));
  expect(await until('the agent has taken them', () => offered[1])).toMatch(/^.*\/first.*\n.*\/second.*\n$/);
});

test('the agent connects only to a socket of the expected user, and follows no link', async () => {
  const directory = await tempDirectory();
  const [socket, link] = [join(directory, 'socket'), join(directory, 'link')];
  const server = createServer().listen(socket);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  fs.symlinkSync(socket, link);
  expect(await connectTo(link, ownUid)).toBeUndefined();
  expect(await connectTo(socket, ownUid + 1)).toBeUndefined();
  present(await connectTo(socket, ownUid), 'it connects').destroy();
});
