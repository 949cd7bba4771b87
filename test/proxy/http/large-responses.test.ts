// Large responses share recycled buffers, and no client ever gets the bytes of another.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { certificateSecret } from '../../../src/model/security/own-secrets.ts';
import { type Rig, startRig } from './rig.ts';
import { selfSigned } from './self-signed.ts';

const content = randomBytes(12e6);
const { chain, privateKey } = selfSigned('localhost');
const options = { host: '127.0.0.1', agent: false, servername: 'localhost', ca: chain };

const responseTo = async (request: http.ClientRequest): Promise<Readable> =>
  ((await once(request, 'response')) as [Readable])[0];

const clients: Record<string, (rig: Rig, path: string) => Promise<Readable>> = {
  'HTTP/1': (rig, path) => responseTo(http.get({ ...options, port: rig.http, path })),
  TLS: (rig, path) => responseTo(https.get({ ...options, port: rig.https, path })),
  async 'HTTP/2'(rig, path) {
    const session = http2.connect(`http://127.0.0.1:${rig.http}`);
    onTestFinished(() => session.destroy());
    const stream = session.request({ ':path': path });
    await once(stream, 'response');
    return stream;
  },
};

test.each(Object.entries(clients))('stalled and fast clients get their own bytes over %s', async (_, get) => {
  const rig = await startRig();
  rig.setSecret(certificateSecret('all'), privateKey);
  rig.set({ 'certificate/all': { hosts: ['localhost'], chain } });
  rig.route({ service: 'web' });
  // The path is an offset. Odd ones are sent in chunks.
  await rig.serve('web', ({ url = '' }, response) => {
    let at = Number(url.slice(1));
    if (at % 2 === 1)
      for (; at < content.length; at += 10_000) response.write(content.subarray(at, at + 10_000));
    response.end(content.subarray(at));
  });
  const verify = async (response: Readable, offset: number): Promise<void> =>
    expect((await buffer(response)).equals(content.subarray(offset))).toBe(true);

  const stalled = await Promise.all([get(rig, '/0'), get(rig, '/1')]);
  const offsets = [2, 3, 11_900_000, 11_900_001];
  await Promise.all(offsets.map(async (offset) => verify(await get(rig, `/${offset}`), offset)));
  await Promise.all(stalled.map(verify));
});
