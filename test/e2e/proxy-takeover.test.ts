// An agent of this build meets a running proxy: one of release 0.2.0, one of another user, and one whose socket file was deleted.

import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { connect } from 'node:net';
import { basename, dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { proxyLogOf, proxySocket } from '../../agent/network/proxy-socket.ts';
import { present } from '../../src/lib/assert.ts';
import { randomHex } from '../../src/lib/hash.ts';
import { version } from '../../src/model/version.ts';
import { soleSocketOf } from '../../src/platform/net/sole-socket.ts';
import { findProxies, type ProxyProcess } from '../../src/platform/process/proxy-processes.ts';
import { assigned, gateway, isPidAlive, killServices, script, temporaryDirectory } from '../agent/rig.ts';
import { type Build, buildOf, currentBuild, isInHistory, releasedCommits } from '../released/build.ts';
import { announcedBy } from '../releases.ts';
import { freePort } from '../transport/free-port.ts';
import { canRunAs, daemon, nobody } from './other-users.ts';
import { projectRoot } from './program.ts';
import { until } from './until.ts';

const commit = releasedCommits['0.2.0'];

const echo = `const { TEXT, PORT, PORT_UDP } = process.env;
require('net').createServer({ allowHalfOpen: true }, (socket) => socket.on('error', () => {}).on('data', () => socket.write(TEXT)).on('end', () => socket.end())).listen(PORT);
const udp = require('dgram').createSocket('udp4').bind(PORT_UDP).on('message', (_, from) => udp.send(TEXT, from.port, from.address));`;

/** A node with one published service, whose program is upgraded in place, as a package manager does. */
async function startNode() {
  const directory = temporaryDirectory();
  fs.chmodSync(directory, 0o755);
  fs.symlinkSync(join(projectRoot, 'node_modules'), join(directory, 'node_modules'));
  fs.copyFileSync(join(projectRoot, 'package.json'), join(directory, 'package.json'));
  const dataDir = join(directory, 'agent');
  const leader = await gateway();
  leader.clusterId = `cluster-${randomHex(4)}`;
  leader.capabilities = announcedBy['0.5.0']; // An agent of 0.2.0 looks for each of its names.
  const [port, dnsPort] = [await freePort(), await freePort()];
  const protocols = ['tcp', 'udp'] as const;
  const greet = leader.greet;
  leader.greet = (socket) => {
    greet(socket);
    const ports = protocols.map((name) => ({ name, protocol: name, port, publish: port }));
    const { epoch, term, version: index } = leader;
    const rows = { 'service/web': { ports, replicas: [] } };
    leader.say(socket, { type: 'network', version: { epoch, term, version: index }, complete: true, rows });
  };
  const name = basename(proxySocket(leader.clusterId));
  const proxies = (): readonly ProxyProcess[] => findProxies().filter(({ path }) => basename(path) === name);
  const paths = new Set<string>();
  onTestFinished(() => {
    killServices(leader);
    for (const pid of new Set(proxies().map((proxy) => proxy.pid))) process.kill(pid, 'SIGKILL');
    for (const path of paths)
      for (const file of [soleSocketOf(path) ?? path, proxyLogOf(path)]) fs.rmSync(file, { force: true });
  });
  let stop = (): Promise<unknown> => Promise.resolve();
  let revision = 0;
  const ask = (): Promise<string> => text(connect(port, '127.0.0.1').end('?'));
  return {
    port,
    dataDir,
    proxies,
    ask,
    stop: () => stop(),
    /** Restarts the agent, after it has installed `build`. Resolves with the proxy that reports the same build. */
    async run(build: Build, { uid, flags = [] }: { uid?: number; flags?: readonly string[] } = {}) {
      await stop();
      const dist = join(directory, 'dist');
      fs.rmSync(dist, { recursive: true, force: true });
      const from = join(dirname(build.mainFile), '..');
      fs.cpSync(from, dist, { recursive: true, filter: (path) => !/\/dist\/(test|bench|web)$/.test(path) });
      fs.mkdirSync(dataDir, { recursive: true });
      if (uid !== undefined) fs.chownSync(dataDir, uid, uid);
      const options = [
        '--peers',
        leader.url,
        '--node-id',
        'node-1',
        '--data-dir',
        dataDir,
        '--dns-port',
        String(dnsPort),
      ];
      const seen = leader.messages.length;
      const agent = spawn(
        process.execPath,
        [join(dist, 'src/main.js'), 'agent', 'start', ...options, ...flags],
        {
          stdio: 'ignore',
          ...(uid !== undefined && { uid, gid: uid }),
        },
      );
      const exited = once(agent, 'exit');
      stop = () => (agent.kill('SIGTERM'), exited);
      onTestFinished(async () => void (await stop()));
      const expected =
        build === currentBuild
          ? `${version}+${fs.readFileSync(join(dist, 'src/build-stamp'), 'utf8')}`
          : undefined;
      const report = await until('the agent reports a proxy of its build', () =>
        leader.messages
          .slice(seen)
          .find(
            (one) =>
              one.type === 'proxy' &&
              one.proxy.dns !== undefined &&
              one.proxy.port !== undefined &&
              one.build === expected,
          ),
      );
      for (const { path } of proxies()) paths.add(path);
      return report?.type === 'proxy' ? report.proxy : {};
    },
    /** Replaces the replica, and waits until the proxy leads to the new one. */
    async rollOut(): Promise<string> {
      revision += 1;
      const TEXT = `revision ${revision}`;
      leader.desire(
        assigned(
          `web-0-${revision}`,
          script(echo, {
            path: '/',
            env: { TEXT },
            ports: protocols.map((one) => ({ name: one, protocol: one })),
          }),
        ),
      );
      await until('the new replica answers', async () => (await ask()) === TEXT);
      return TEXT;
    },
  };
}

type Node = Awaited<ReturnType<typeof startNode>>;

/** Runs `upgrade` while clients connect without a pause, and one stays connected. No request may fail. */
async function expectSeamless(node: Node, upgrade: () => Promise<unknown>): Promise<void> {
  const response = await node.rollOut();
  const old = present(node.proxies()[0], 'a proxy runs');
  const open = connect({ port: node.port, host: '127.0.0.1', allowHalfOpen: true });
  open.write('?');
  await once(open, 'data');
  const responses = new Set<string>();
  const done = new AbortController();
  const asking = (async () => {
    while (!done.signal.aborted) responses.add(await node.ask().catch(String));
  })();
  try {
    await upgrade();
    await until('the old proxy takes no more agents', () =>
      node.proxies().every(({ pid }) => pid !== old.pid),
    );
  } finally {
    done.abort();
    await asking;
  }
  expect([...responses]).toEqual([response]);
  expect(await text(open.end('?'))).toBe(response);
  await until('the old proxy has ended', () => !isPidAlive(old.pid));
  const client = createSocket('udp4');
  onTestFinished(() => void client.close());
  client.send('?', node.port, '127.0.0.1');
  expect(String((await once(client, 'message'))[0])).toBe(response);
}

const deleteSockets = (node: Node): void => {
  for (const { path } of node.proxies()) fs.rmSync(present(soleSocketOf(path), 'it has a socket'));
};

test('a proxy restores its deleted socket, and the next agent uses it', async () => {
  const node = await startNode();
  await node.run(currentBuild);
  const before = node.proxies();
  await node.stop();
  deleteSockets(node);
  await node.run(currentBuild);
  await node.rollOut();
  expect(node.proxies().map(({ pid }) => pid)).toEqual(before.map(({ pid }) => pid));
});

describe.skipIf(!isInHistory(commit))('a proxy of release 0.2.0', () => {
  test('hands over after an upgrade in place', async () => {
    const [node, released] = [await startNode(), await buildOf(commit)];
    await node.run(released);
    await expectSeamless(node, () => node.run(currentBuild));
    await until('the proxy listens at the new socket', () =>
      node.proxies().some(({ path, isReachable }) => isReachable && !path.startsWith('/tmp/orion-proxy-')),
    );
    await node.rollOut();
  });

  test.each([1, 2])('is replaced after its socket was deleted, with %i of them running', async (count) => {
    const [node, released] = [await startNode(), await buildOf(commit)];
    await node.run(released);
    await node.rollOut();
    deleteSockets(node);
    if (count === 2) await node.run(released); // Its second proxy gets no port.
    const old = node.proxies();
    expect(old).toHaveLength(count);
    await node.run(currentBuild);
    await node.rollOut();
    await until('the old ones have ended', () => old.every(({ pid }) => !isPidAlive(pid)));
  });
});

describe.skipIf(!isInHistory(commit) || !canRunAs(nobody))('with --proxy-as', () => {
  test.each(['0.2.0', 'this build'])(
    'the proxy takes the sockets of one of %s that runs as the user of services',
    async (from) => {
      const node = await startNode();
      const { dns, port } = await node.run(from === '0.2.0' ? await buildOf(commit) : currentBuild, {
        uid: nobody,
      });
      const flags = ['--run-as', String(nobody), '--proxy-as', String(daemon)];
      await expectSeamless(node, async () => {
        expect(await node.run(currentBuild, { flags })).toMatchObject({ dns, port });
      });
      const { pid, uid, path } = present(node.proxies()[0], 'a proxy runs');
      expect(uid).toBe(daemon);
      const status = fs.readFileSync(`/proc/${pid}/status`, 'utf8');
      expect(status).toMatch(/^CapPrm:\s0+400$/m);
      expect(status).toMatch(/^NoNewPrivs:\s1$/m);
      expect(fs.statSync(dirname(path))).toMatchObject({ uid: daemon, mode: 0o40_700 });
      expect(fs.statSync(dirname(proxyLogOf(path))).uid).toBe(0);
    },
  );
});
