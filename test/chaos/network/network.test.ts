// The faults of both networks really happen, and end: seen by programs on two hosts that exchange lines over TCP.

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { until } from '../../e2e/until.ts';
import { canDelay } from '../../hosts/delay.ts';
import { LoopbackNetwork } from './loopback.ts';
import { NamespaceNetwork, namespaceObstacle } from './namespaces.ts';
import { type Host, linksOutside, type Network } from './network.ts';

/** Connects its input and output with one connection. */
const script = `
const [role, host, port] = process.argv.slice(1);
const use = (socket) => {
  console.log('open');
  process.stdin.pipe(socket).pipe(process.stdout);
  socket.on('error', () => {}).on('close', () => console.log('closed'));
};
if (role === 'server') net.createServer(use).listen(port, host, () => console.log('listening'));
else net.connect({ host, port, noDelay: true }, function () { use(this); });`;

interface End {
  readonly host: Host;
  readonly lines: string[];
  say(line: string): void;
  until(line: string): Promise<unknown>;
}

async function connect(network: Network): Promise<readonly [client: End, server: End]> {
  const target = network.host('server');
  const start = (role: string): End => {
    const host = network.host(role);
    const [command, ...args] = [
      ...host.prefix,
      process.execPath,
      '-e',
      script,
      role,
      target.address,
      String(network.portsOf(target)[0]),
    ];
    const child = spawn(command, args);
    onTestFinished(() => void child.kill('SIGKILL'));
    const lines: string[] = [];
    createInterface(child.stdout).on('line', (line) => lines.push(line));
    return {
      host,
      lines,
      say: (line) => void child.stdin.write(`${line}\n`),
      until: (line) => until(`the ${role} has "${line}"`, () => lines.includes(line)),
    };
  };
  const server = start('server');
  await server.until('listening');
  const client = start('client');
  await Promise.all([client.until('open'), server.until('open')]);
  return [client, server];
}

const networks = [
  { name: 'loopback', kind: LoopbackNetwork, hasDelay: true },
  ...(namespaceObstacle === undefined
    ? [{ name: 'namespaces', kind: NamespaceNetwork, hasDelay: canDelay() }]
    : []),
];

describe.each(networks)('$name', ({ kind, hasDelay }) => {
  let network: Network;
  beforeAll(async () => {
    network = await kind.start(['client', 'server']);
  });
  afterAll(() => network.close());

  test('a one-way cut holds back one direction until it heals', async () => {
    const [client, server] = await connect(network);
    const heal = await network.drop([[client.host, server.host]], 100);
    client.say('held');
    server.say('passes');
    await client.until('passes');
    expect(server.lines).not.toContain('held');
    await heal();
    await server.until('held');
  });

  test.skipIf(!hasDelay)('a delay slows an open connection, which outlasts it', async () => {
    const [client, server] = await connect(network);
    const heal = await network.delay(server.host, { delayMs: 300, jitterMs: 20 });
    const beginMs = performance.now();
    client.say('late');
    await server.until('late');
    expect(performance.now() - beginMs).toBeGreaterThan(250);
    await heal();
    client.say('after');
    await server.until('after');
  });

  test('only one side notices a half-open connection', async () => {
    const [client, server] = await connect(network);
    await network.halfOpen(server.host, [client.host]);
    await server.until('closed');
    expect(client.lines).toEqual(['open']);
  });
});

test('in a line and a ring, hosts keep only the links to their neighbours', () => {
  const hosts = ['a', 'b', 'c', 'd'].map((name) => ({ name }) as Host);
  const cut = (shape: 'line' | 'ring'): string =>
    linksOutside(shape, hosts)
      .map(([from, to]) => from.name + to.name)
      .join(' ');
  expect(cut('line')).toBe('ac ad bd ca da db');
  expect(cut('ring')).toBe('ac bd ca db');
});
