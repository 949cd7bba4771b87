// One port, both protocols: who comes in, who it is, and what happens to those who only take up room.

import { once } from 'node:events';
import { createServer, request as httpRequest, type RequestOptions } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import { TlsListener } from '../../src/platform/pki/tls-listener.ts';
import { verdictOf } from '../../src/platform/pki/tls.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { type TestCluster, testCluster } from './test-cluster.ts';

const home = await testCluster();
const peer = { role: 'peer', name: 'pi-1' } as const;

interface Port {
  readonly port: number;
  readonly file: CredentialFile;
  readonly tlsListener: TlsListener;
  isConverting: boolean;
}

/** Answers each request with who asks, and how many characters he sent. */
async function openPort(isLocked = true): Promise<Port> {
  const file = new CredentialFile(await tempDirectory());
  if (isLocked) file.replace(await home.credentialsOf(peer));
  const state = { isConverting: false };
  const tlsListener = new TlsListener({ credentials: file, isConverting: () => state.isConverting });
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const refusal = tlsListener.refusalOf(request.socket)?.code;
      response.end(JSON.stringify({ refusal, judgement: verdictOf(request.socket), size: body.length }));
    });
  });
  const [listener] = server.listeners('connection');
  server.removeAllListeners('connection');
  server.on('connection', (socket) =>
    tlsListener.accept(socket, (open) => void Reflect.apply(listener as () => void, server, [open])),
  );
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    tlsListener.close();
    server.close();
    server.closeAllConnections();
  });
  return Object.assign(state, { port: (server.address() as AddressInfo).port, file, tlsListener });
}

async function ask(
  port: number,
  options: RequestOptions & ConnectionOptions = {},
  body = '',
): Promise<unknown> {
  const send = options.rejectUnauthorized === false ? httpsRequest : httpRequest;
  const request = send({ host: '127.0.0.1', port, method: 'POST', agent: false, ...options });
  request.end(body);
  const [answer] = (await once(request, 'response')) as [NodeJS.ReadableStream];
  return JSON.parse(await text(answer)) as unknown;
}

const secure = { rejectUnauthorized: false };

async function presenting(cluster: TestCluster, identity: Parameters<TestCluster['credentialsOf']>[0]) {
  const { certificates, privateKey } = await cluster.credentialsOf(identity);
  return { ...secure, cert: certificates.join('\n'), key: privateKey };
}

test('an open port takes plain text, and speaks TLS as soon as there are credentials', async () => {
  const port = await openPort(false);
  expect(await ask(port.port)).toEqual({ size: 0 });
  await expect(ask(port.port, secure)).rejects.toThrow(/wrong version|socket|ECONNRESET/);
  port.file.replace(await home.credentialsOf(peer));
  expect(await ask(port.port, secure)).toEqual({ size: 0 });
  expect(await ask(port.port)).toEqual({ size: 0, refusal: 'LOCKED' });
  port.isConverting = true;
  expect(await ask(port.port)).toEqual({ size: 0 });
});

test('large requests come whole over both protocols', async () => {
  const { port } = await openPort();
  const body = 'x'.repeat(3_000_000);
  expect(await ask(port, {}, body)).toMatchObject({ size: body.length });
  expect(await ask(port, secure, body)).toMatchObject({ size: body.length });
});

test('each connection is judged by the signature of its certificate', async () => {
  const { port } = await openPort();
  const agent = { role: 'agent', name: 'pi-2' } as const;
  const [twin, foreign] = [await testCluster(home.domain), await testCluster()];
  expect(await ask(port, await presenting(home, agent))).toMatchObject({
    judgement: { kind: 'trusted', identity: agent },
  });
  for (const cluster of [twin, foreign]) {
    expect(await ask(port, await presenting(cluster, agent))).toMatchObject({
      judgement: { kind: 'refused' },
    });
  }
});

test('no connection resumes an earlier one, and none speaks an older TLS', async () => {
  const { port } = await openPort();
  const options = { host: '127.0.0.1', port, ...secure };
  const first = connectTls(options);
  const [session] = (await once(first, 'session')) as [Buffer];
  first.destroy();
  const second = connectTls({ ...options, session });
  await once(second, 'secureConnect');
  expect(second.isSessionReused()).toBe(false);
  second.destroy();
  await expect(once(connectTls({ ...options, maxVersion: 'TLSv1.2' }), 'secureConnect')).rejects.toThrow(
    /protocol version/,
  );
});

test('a caller that says nothing, rubbish or half a handshake is cut off, and others are served meanwhile', async () => {
  const { port } = await openPort();
  const closings = ['', '\x16', '\x16\x03\x01\x02\x00\x01', '\x16rubbish'.repeat(1_000)].map(
    async (start) => {
      const socket = connect(port, '127.0.0.1');
      socket.on('error', () => {});
      socket.write(start, 'latin1');
      await once(socket.resume(), 'close');
    },
  );
  expect(await ask(port, secure)).toEqual({ size: 0 });
  await Promise.all(closings);
});

test('one address has only so many connections without a handshake, and gets room when they end', async () => {
  const { port } = await openPort();
  const silent = Array.from({ length: limits.handshakesPerClientMax }, () => connect(port, '127.0.0.1'));
  await Promise.all(silent.map((socket) => once(socket, 'connect')));
  await expect(ask(port, secure)).rejects.toThrow(/disconnected|ECONNRESET/);
  const closed = silent.map((socket) => once(socket, 'close'));
  for (const socket of silent) socket.destroy();
  await Promise.all(closed);
  await expect.poll(() => ask(port, secure).catch(() => undefined)).toEqual({ size: 0 });
});
