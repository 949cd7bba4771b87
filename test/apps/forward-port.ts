// Makes a server of the test reachable on the loopback of a box, where engines accept a registry without TLS.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { temporaryDirectory } from '../agent/rig.ts';
import type { Box } from '../hosts/box.ts';

/** Each direction ends on its own, so that the end of a request does not cut off its response. */
function splice(one: Socket, other: Socket): void {
  one.on('error', () => other.destroy()).pipe(other);
  other.on('error', () => one.destroy()).pipe(one);
}

const script = `const [, port, path] = process.argv;
net.createServer({ allowHalfOpen: true }, (one) => (${String(splice)})(one, net.connect({ path, allowHalfOpen: true }))).listen(port, '127.0.0.1', console.log);`;

/** `address` is `127.0.0.1:PORT`, on both sides. It lasts until the test ends. */
export async function forwardPort(box: Box, address: string): Promise<void> {
  const [host, port = ''] = address.split(':');
  const path = join(temporaryDirectory(), 'socket');
  const server = createServer({ allowHalfOpen: true }, (one) =>
    splice(one, connect({ port: Number(port), host, allowHalfOpen: true })),
  ).listen(path);
  const [program, ...args] = [...box.prefix, process.execPath, '-e', script, port, path];
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill();
    server.close();
    await exited; // The next test listens on the same port.
  });
  const listens = await Promise.race([once(child.stdout, 'data').then(() => true), exited.then(() => false)]);
  if (!listens) throw new Error(`cannot listen on ${address} in ${box.name}`);
}
