// `wasi:http` components from a real toolchain: in the built-in host, with a stand-in for wasmtime, and on a cluster.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { cacheKeyVariable } from '../../agent/runtimes/wasm/http/host.ts';
import type { Assignment } from '../../src/model/objects.ts';
import { temporaryDirectory } from '../agent/rig.ts';
import { Cluster } from '../e2e/cluster.ts';
import { freePorts } from '../e2e/ports.ts';
import { projectRoot } from '../e2e/program.ts';
import { Shell } from '../e2e/shell.ts';
import { buildProbe, hasJco, jco, Replica } from './rig.ts';

const path = fs.mkdtempSync(join(tmpdir(), 'orion-components-'));
const probe = { path, entry: 'probe.wasm' };

beforeAll(() => (hasJco ? buildProbe(path) : undefined));
afterAll(() => fs.rmSync(path, { recursive: true, force: true }));

/** Returns HOST:PORT. */
async function listen(listener: http.RequestListener): Promise<string> {
  const server = http.createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe.skipIf(!hasJco)('the built-in host', () => {
  test('a component is compiled again only if its cache is damaged or open to other users', async () => {
    const [home, HOME] = [temporaryDirectory(), temporaryDirectory()];
    const cache = join(home, '.cache/orion-wasm');
    async function compiles(): Promise<boolean> {
      const replica = await Replica.start(probe, { HOME }, home);
      expect(await replica.ask('count')).toBe('1');
      return replica.log.includes('compiling the component');
    }
    fs.mkdirSync(cache, { recursive: true, mode: 0o700 });
    const old = join(cache, `${'0'.repeat(64)}.component`);
    fs.writeFileSync(old, '');
    fs.truncateSync(old, 256 * 2 ** 20);
    expect([await compiles(), await compiles()]).toEqual([true, false]);
    const names = fs.readdirSync(cache);
    expect(names).toEqual([expect.stringMatching(/^[\da-f]{64}\.component$/)]);

    const file = join(cache, ...names);
    fs.writeFileSync(file, fs.readFileSync(file).fill(1, 500_000, 500_016));
    expect([await compiles(), await compiles()]).toEqual([true, false]);
    fs.chmodSync(cache, 0o777);
    expect(await compiles()).toBe(true);
    expect(fs.readdirSync(HOME)).toEqual([]);
  });

  test('a component may mount the cache, but cannot learn its key or supply a file', async () => {
    const home = temporaryDirectory();
    const cache = join(home, '.cache/orion-wasm');
    const mounts = [{ source: home, target: '/home' }];
    const start = (env = {}, entry = probe.entry): Promise<Replica> =>
      Replica.start({ path, entry, mounts }, env, home);
    const compiled = /compiling the component\nserving/;

    const withOtherKey = await start({ [cacheKeyVariable]: 'other-key' });
    expect(await withOtherKey.ask(`env?${cacheKeyVariable}`)).not.toBe('other-key');
    const [name = ''] = fs.readdirSync(cache);
    expect((await start()).log).toMatch(compiled);
    const replica = await start();
    expect(replica.log).toMatch(/^serving/);
    expect(await replica.ask(`write?/home:.cache/orion-wasm/${name}`)).toBe('3');
    expect((await start()).log).toMatch(compiled);

    // The authentic file of another component, which differs by a custom section.
    fs.copyFileSync(join(path, probe.entry), join(path, 'other.wasm'));
    fs.appendFileSync(join(path, 'other.wasm'), '\0\x02\x01x');
    fs.rmSync(join(cache, name));
    await start({}, 'other.wasm');
    fs.renameSync(join(cache, ...fs.readdirSync(cache)), join(cache, name));
    expect((await start()).log).toMatch(compiled);

    fs.renameSync(join(cache, name), join(home, 'outside'));
    fs.symlinkSync('../../outside', join(cache, name));
    expect((await start()).log).toMatch(compiled);
    expect(fs.lstatSync(join(cache, name)).isFile()).toBe(true);
  });

  test('each request gets a new instance without files or hosts, and bodies and headers pass intact', async () => {
    const replica = await Replica.start(probe, { COLOR: 'red' });
    expect(await replica.ask('mounts')).toBe('');
    const unlisted = await listen((_, response) => response.end());
    expect(await replica.ask(`fetch?${unlisted}`)).toBe('error: HTTP-request-denied');
    const counts = await Promise.all(Array.from({ length: 20 }, () => replica.ask('count')));
    expect(new Set(counts)).toEqual(new Set(['1']));
    expect(await replica.ask('env?COLOR')).toBe('red');
    expect(await replica.ask('method', { method: 'PROPFIND' })).toBe('PROPFIND');
    expect(await replica.ask('count', { method: 'HEAD' })).toBe('');
    const body = randomBytes(200_000).toString('hex');
    expect(await replica.ask('echo', { method: 'POST', body })).toBe(body);
    expect(await replica.ask('count', { method: 'POST', body })).toBe('1');
    const { headers } = await fetch(`${replica.url}/empty`);
    expect(headers.getSetCookie()).toEqual(['a=1', 'b=2', 'c=3']);
    expect(headers.get('x-list')).toBe('a=1, b=2, c=3');
  });

  test('a failing instance fails only its own request', async () => {
    const resources = { cpu: 0, memory: 0, limits: { memory: 32 * 2 ** 20 } };
    const replica = await Replica.start({ ...probe, resources });
    for (const action of ['trap', 'silent', 'refuse']) expect(await replica.ask(action)).toBe(500);
    // The head may have been sent already.
    expect(await replica.ask('unfinished').catch(() => 500)).toBe(500);
    expect(await replica.ask('allocate?40')).toBe('error: out of memory');
    expect(await replica.ask('allocate?1')).toBe('1048576');
  });

  test('endless loops in every worker get 504, and a waiting request is served', async () => {
    const replica = await Replica.start({ ...probe, wasm: { timeoutSeconds: 4 } });
    const loops = ['loop', 'loop', 'loop', 'stall'].map((action) => replica.ask(action).catch(() => 'cut'));
    await replica.untilLogged(/(looping.*){4}/s);
    expect(await replica.ask('count')).toBe('1');
    expect(await Promise.all(loops)).toEqual([504, 504, 504, 'cut']);
    await replica.untilLogged('GET /loop: stopped after 4 s');
  });

  test('a component reaches only the listed files and hosts', async () => {
    const root = temporaryDirectory();
    const [data, fixed] = [join(root, 'data'), join(root, 'fixed')];
    for (const directory of [root, data, fixed]) {
      fs.mkdirSync(directory, { recursive: true });
      fs.writeFileSync(join(directory, 'old'), 'old');
    }
    fs.symlinkSync('../old', join(data, 'link'));
    const listed = await listen((_, response) => response.end('listed'));
    const other = await listen((_, response) => response.end('other'));
    const mounts = [
      { source: data, target: '/data' },
      { source: fixed, target: '/fixed', readOnly: true as const },
    ];
    const replica = await Replica.start({ ...probe, mounts, wasm: { allowHosts: [listed] } });
    const expected = {
      mounts: '/data,/fixed',
      'write?/data:new': '3',
      'read?/data:new': 'new',
      'read?/fixed:old': 'old',
      'write?/fixed:old': 'error: read-only',
      'read?/data:../old': 'error: not-permitted',
      'read?/data:link': 'error: not-permitted',
      [`fetch?${listed}`]: 'listed',
      [`fetch?${other}`]: 'error: HTTP-request-denied',
      socket: 'error: access-denied',
    };
    for (const [action, result] of Object.entries(expected))
      expect([action, await replica.ask(action)]).toEqual([action, result]);

    expect(await replica.ask('leak?/data:old')).toBe('1');
    const descriptors = `/proc/${replica.pid}/fd`;
    const openFiles = (): string =>
      fs
        .readdirSync(descriptors)
        .map((name) => fs.readlinkSync(join(descriptors, name)))
        .join();
    await expect.poll(openFiles, { timeout: 60_000 }).not.toContain(root);
  });

  test('an outgoing request ends with its instance', async () => {
    let closed: Promise<unknown> | undefined;
    const endless = await listen((_, response) => {
      closed = once(response, 'close');
      response.writeHead(200, { 'set-cookie': ['a=1', 'b=2'] }).write('more follows');
    });
    const replica = await Replica.start({ ...probe, wasm: { allowHosts: [endless] } });
    expect(await replica.ask(`headers?${endless}`)).toBe('set-cookie,set-cookie,date');
    await closed;
    expect(await replica.ask('count')).toBe('1');
  });

  test('a slow request blocks no other, and a stop waits for it', async () => {
    const held: http.ServerResponse[] = [];
    const slow = await listen((_, response) => held.push(response));
    const replica = await Replica.start({ ...probe, wasm: { allowHosts: [slow] } });
    const pending = replica.ask(`fetch?${slow}`);
    await expect.poll(() => held, { timeout: 60_000 }).toHaveLength(1);
    expect(await replica.ask('count')).toBe('1');
    replica.signal('SIGTERM');
    await expect.poll(() => replica.ask('count').catch(() => 'closed'), { timeout: 60_000 }).toBe('closed');
    held[0]?.end('late');
    expect(await pending).toBe('late');
    expect(await replica.exited).toBe(0);
  });

  test.each([
    ['it is not a WebAssembly file', 'text'],
    ['it is a core module', '\0asm\x01\0\0\0'],
    ['it does not export wasi:http/incoming-handler', '\0asm\r\0\x01\0'],
    ['unexpected end', '\0asm\r\0\x01\0\x01'],
  ])('a replica fails to start: %s', async (message, content) => {
    fs.writeFileSync(join(path, 'bad.wasm'), content);
    const replica = await Replica.start({ path, entry: 'bad.wasm' });
    expect(await replica.exited).toBe(1);
    expect(replica.log).toContain(message);
  });
});

describe.skipIf(!hasJco)('wasmtime', () => {
  const standIn = `const server = require('node:http').createServer(({ url }, response) => {
      if (url === '/exit') process.exit(7);
      if (url !== '/loop') response.end(process.argv.slice(2).join(' '));
    });
    server.listen(0, '127.0.0.1', () => console.error('Serving HTTP on http://127.0.0.1:%d/', server.address().port));`;
  const wasm = { allowHosts: ['*'], timeoutSeconds: 3 };

  function install(source: string): object {
    const PATH = temporaryDirectory();
    fs.writeFileSync(join(PATH, 'wasmtime'), `#!${process.execPath}\n${source}`, { mode: 0o755 });
    return { PATH };
  }

  test('it serves behind the same deadline, and its exit ends the replica', async () => {
    const mounts = [{ source: path, target: '/data' }];
    const replica = await Replica.start({ ...probe, wasm, mounts }, install(standIn));
    expect(await replica.ask('loop')).toBe(504);
    expect(await replica.ask('')).toBe(
      `serve --addr=127.0.0.1:0 -Scli,inherit-env -Ccache=n -Wtimeout=4s,max-memory-size=4294967296 --dir=${path}::/data ${path}/probe.wasm`,
    );
    await replica.ask('exit').catch(() => undefined);
    expect(await replica.exited).toBe(7);
  });

  test.each([
    ['it cannot enforce wasm.allowHosts', {}, standIn],
    [
      'it has no read-only mounts',
      { wasm, mounts: [{ source: path, target: '/a', readOnly: true }] },
      standIn,
    ],
    ['it failed to start', { wasm }, 'process.exit(2)'],
  ])('the built-in host serves if %s', async (reason, fields: object, source) => {
    const replica = await Replica.start({ ...probe, ...fields }, install(source));
    expect(replica.log).toContain(`not using wasmtime: ${reason}`);
    expect(await replica.ask('count')).toBe('1');
  });
});

test.skipIf(!hasJco)('examples/wasm has a route, survives a loop, rolls out, sleeps and wakes', async () => {
  const directory = temporaryDirectory();
  fs.cpSync(join(projectRoot, 'examples/wasm'), directory, { recursive: true });
  await jco(directory, 'componentize app.js --wit app.wit --out app.wasm');
  const [port, https, dns] = await freePorts(3);
  const agentArgs = ['--http-port', `${port}`, '--https-port', `${https}`, '--dns-port', `${dns}`];
  const cluster = await Cluster.start({ peers: 1, agents: 1, agentArgs });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const manifest = join(directory, 'orion.yaml');
  const apply = async (): Promise<void> =>
    expect(await new Shell(cluster).run('apply', '-f', manifest)).toMatchObject({ exitCode: 0 });
  async function get(target: string): Promise<string> {
    const headers = { host: 'greeter.localhost' };
    const request = http.get({ host: '127.0.0.1', port, path: target, headers, agent: false });
    const [response] = (await once(request, 'response')) as [http.IncomingMessage];
    return `${response.statusCode} ${await text(response)}`;
  }
  const greeting = '200 Hello from WebAssembly\n';

  await apply();
  await cluster.until('the route works', async () => (await get('/')) === greeting, 120_000);
  const { stdout: log } = await new Shell(cluster).run('logs', 'greeter');
  expect(log).toContain('serving');
  expect(log).not.toContain('the agent sent no key');
  expect(await get('/loop')).toBe('504 The component timed out.\n');
  expect(await get('/')).toBe(greeting);

  fs.copyFileSync(join(path, 'probe.wasm'), join(directory, 'app.wasm'));
  const applied = apply();
  let response = greeting;
  while (response === greeting) response = await get('/count');
  expect(response).toBe('200 1');
  await applied;

  fs.writeFileSync(manifest, fs.readFileSync(manifest, 'utf8').replace('min: 0', 'min: 0, downSeconds: 0'));
  await apply();
  await cluster.until('it sleeps', async () => (await cluster.list<Assignment>('assignments')).length === 0);
  expect(await get('/count')).toBe('200 1');
});
