// Releases in a secure cluster, and the install line with a real sh and curl. The program of these releases only prints its
// arguments; test/machines installs real ones.

import { execFile, execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import { get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { caIn } from '../../src/cli/connection/credentials.ts';
import { prepareInstaller } from '../../src/cli/install/install-line.ts';
import { readReleaseFile, uploadRelease } from '../../src/cli/install/release-files.ts';
import { OrionClient } from '../../src/client/index.ts';
import { supportedLevel } from '../../src/model/level.ts';
import { readBackup } from '../../src/protocol/backup.ts';
import { journey } from '../journey.ts';
import type { Cluster } from './cluster.ts';
import { startLocked, tokenFor } from './locked.ts';
import { mainFile } from './program.ts';

let cluster: Cluster;
let client: OrionClient;
let token: string;
let recoveryKey: string;
let api: string;
let running: string;

beforeAll(async () => {
  ({ cluster, recoveryKey } = await startLocked({ peers: 1, agents: 0 }));
  await cluster.atHighestLevel();
  token = await tokenFor(cluster, 'admin');
  api = cluster.peerUrls()[0]!;
  client = new OrionClient({ peers: [api], token, ca: caIn(token) });
  running = (await client.cluster()).peers[0]!.version!;
});
afterAll(() => cluster.stop());

const scratch = (): string => fs.mkdtempSync(join(cluster.directory, 'scratch-'));

function release({ build = running, arch = process.arch, ballastBytes = 100_000 } = {}) {
  const directory = join(scratch(), 'orion');
  const files = {
    'release.json': JSON.stringify({ version: '9.0.0', build, level: supportedLevel, arch, node: '22.0.0' }),
    'bin/orion': '#!/bin/sh\ntouch ~/ran; echo "$@"\n',
    ballast: randomBytes(ballastBytes),
  };
  fs.mkdirSync(join(directory, 'bin'), { recursive: true });
  for (const [name, content] of Object.entries(files))
    fs.writeFileSync(join(directory, name), content, { mode: 0o755 });
  const file = `${directory}.tar.gz`;
  execFileSync('tar', [
    '-czf',
    file,
    '-C',
    join(directory, '..'),
    ...Object.keys(files).map((name) => `orion/${name}`),
  ]);
  return { directory, file };
}

function shell(line: string, env: Readonly<Record<string, string>>) {
  return new Promise<{ isOk: boolean; stdout: string; stderr: string }>((resolve) => {
    execFile('sh', ['-c', line], { env: { PATH: process.env['PATH'], ...env } }, (error, stdout, stderr) =>
      resolve({ isOk: error === null, stdout: stdout.trim(), stderr }),
    );
  });
}

const orion = (words: string) =>
  shell(`'${process.execPath}' '${mainFile}' ${words}`, {
    HOME: cluster.directory,
    ORION_PEERS: api,
    ORION_TOKEN: token,
  });

const installLine = async (): Promise<string> => (await orion('cluster invite --install --agent')).stdout;

/** Without a token. The body is not read. */
async function download(path: string): Promise<IncomingMessage> {
  const request = get(`${api.replace('http:', 'https:')}${path}`, {
    rejectUnauthorized: false,
    agent: false,
  });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  onTestFinished(() => void response.destroy());
  return response;
}

test('anything but an intact release tarball is refused with the reason', async () => {
  const { directory, file } = release();
  const contents = {
    'is a Debian package': '!<arch>\ndebian-binary',
    'is an executable': '#!/bin/sh\n',
    'is not a tar.gz file': '',
    'is truncated or damaged': fs.readFileSync(file).subarray(0, -100),
    'does not begin with a valid orion/release.json': execFileSync('tar', ['-czC', directory, 'bin']),
  };
  for (const [problem, content] of Object.entries(contents)) {
    fs.writeFileSync(file, content);
    await expect(readReleaseFile(file)).rejects.toThrow(`${file} ${problem}`);
  }
  await expect(readReleaseFile(directory)).rejects.toThrow('cannot be read');
});

journey('releases are uploaded, installed and dropped', (step) => {
  step('without a release for the machine, the command and the line say how to upload one', async () => {
    await uploadRelease(client, release({ build: '9.0.0' }).file);
    expect((await orion('cluster invite --install')).stderr).toContain('orion release upload FILE');
    const { file } = release({ arch: process.arch === 'x64' ? 'arm64' : 'x64' });
    expect((await orion(`release upload ${file}`)).stdout).toMatch(/^release\/\S+ uploaded$/);
    expect(await shell(await installLine(), { HOME: scratch() })).toMatchObject({
      isOk: false,
      stderr: expect.stringMatching(`orion release upload orion-.*-${process.arch}.tar.gz`),
    });
  });

  step('a release uploads itself; its line ignores proxies, takes flags, and can be repeated', async () => {
    const { command } = await prepareInstaller(client, join(release().directory, 'dist/src/main.js'));
    const env = { HOME: scratch(), https_proxy: api }; // A peer is no proxy.
    const line = `${command} T0KEN --foreground`;
    const joined = { isOk: true, stdout: 'cluster join T0KEN --foreground' };
    expect(await shell(line, env)).toEqual({ ...joined, stderr: expect.stringContaining('downloading') });
    expect(await shell(line, env)).toEqual({ ...joined, stderr: expect.not.stringContaining('downloading') });
  });

  step('the line leaves a peer that hangs, one of another build, and one whose download breaks', async () => {
    const script = await client.installScript();
    const server = createServer(({ url }, response) => {
      if (url === '/other') response.end('touch ~/other');
      else if (url === '/breaks') response.end(script);
      else if (url !== '/hangs') response.destroy();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const line = (await installLine()).replace(
      'https://',
      `${origin}/hangs ${origin}/other ${origin}/breaks https://`,
    );
    expect(await shell(line, { HOME: scratch() })).toMatchObject({
      isOk: true,
      stdout: expect.stringContaining('cluster join'),
      stderr: expect.stringMatching(/hangs.*orion doctor --fix.*other.*wrong digest.*breaks\ndownloading/s),
    });
  });

  step.each(['script', 'tarball'])('a changed %s never runs, and the token is not sent', async (changed) => {
    const script = `${changed === 'script' ? 'touch ~/ran\n' : ''}${await client.installScript()}`;
    const tarball = fs.readFileSync(release().file);
    let received = '';
    const server = createServer(({ url }, response) =>
      response.end(url === '/api/install' ? script : tarball),
    );
    server.on('connection', (socket) => socket.on('data', (data) => (received += data.toString())));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const line = (await installLine()).replace(
      /https:\/\/[^/]+/,
      `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    );
    const home = scratch();
    expect(await shell(line, { HOME: home })).toMatchObject({
      isOk: false,
      stderr: expect.stringContaining('wrong digest'),
    });
    expect(fs.readdirSync(home, { recursive: true }).filter((name) => name !== '.cache')).toEqual([]);
    expect(received.match(/^GET/gm)).toHaveLength(changed === 'script' ? 1 : 2);
    expect(received).not.toContain(line.split(' ').at(-1));
  });

  step('a client without a token gets only releases, and only a few at once', async () => {
    // Larger than the buffers of a connection.
    const { metadata, spec } = await uploadRelease(
      client,
      release({ build: '9.0.0', ballastBytes: 24e6 }).file,
    );
    const path = `/api/install/${metadata.name}`;
    expect((await download(`/api/install/${spec.digest}`)).statusCode).toBe(404);
    expect((await download(`/api/archives/${spec.digest}/content`)).statusCode).toBe(401);
    const responses = [await download(path), await download(path), await download(path)];
    expect(responses.map(({ statusCode }) => statusCode)).toEqual([200, 200, 503]);
    responses[0]!.destroy();
    await cluster.until('a slot is free', async () => (await download(path)).statusCode === 200);
    await orion(`delete release ${metadata.name}`);
    expect((await download(path)).statusCode).toBe(404);
  });

  step('the newest builds and the running one are kept, but neither backed up nor restored', async () => {
    for (const build of ['4.0.0', '3.0.0', '2.0.0', '1.0.0'])
      await uploadRelease(client, release({ build }).file);
    const { items } = await client.listAll('releases');
    expect(items.map(({ spec }) => spec.build)).toEqual([running, running, '1.0.0', '2.0.0', '3.0.0']);
    const file = join(scratch(), 'backup');
    await orion(`backup ${file}`);
    const parts = new Set<string>();
    for await (const { kind } of readBackup(fs.createReadStream(file))) parts.add(kind);
    expect([...parts]).toEqual(['header', 'chunk', 'end']);

    const peer = cluster.peers[0]!;
    await peer.kill();
    fs.rmSync(peer.dataDir, { recursive: true });
    fs.writeFileSync(`${file}.key`, recoveryKey);
    const place = `--config ${cluster.configFile} --id ${peer.id} --data-dir ${peer.dataDir}`;
    expect(await orion(`restore ${file} --key ${file}.key ${place}`)).toMatchObject({ isOk: true });
    peer.start();
    await cluster.until('the restored peer responds', async () => (await orion('get releases')).isOk);
    expect(await orion('get releases -o name')).toMatchObject({ isOk: true, stdout: '' });
  });
});
