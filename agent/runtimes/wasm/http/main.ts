// The process of a `wasi:http` component: serves it on PORT, on loopback. Its argument is HostOptions as JSON.

import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { messageOf } from '../../../../src/lib/errors.ts';
import { limits } from '../../../../src/lib/limits.ts';
import { sleep } from '../../../../src/lib/until.ts';
import { cacheKeyVariable, type Host, type HostOptions, log } from './host.ts';
import { Pool } from './pool.ts';
import { ComponentServer } from './server.ts';
import { maybeStartWasmtime } from './wasmtime.ts';

const options = JSON.parse(process.argv[2] ?? '{}') as HostOptions;
const port = Number(process.env['PORT']);
const cacheKey = process.env[cacheKeyVariable];
delete process.env[cacheKeyVariable]; // Both hosts pass the environment to the component.
const stopSignals = ['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'];

async function startHost(): Promise<Host> {
  const bytes = await readFile(options.file);
  if (bytes.toString('latin1', 0, 4) !== '\0asm') throw new Error('it is not a WebAssembly file');
  const layer = bytes[6];
  if (layer === 0)
    throw new Error(
      'it is a core module: build a wasi:http component, or remove ports to run it as a program',
    );
  return (await maybeStartWasmtime(options, bytes)) ?? Pool.start(options, bytes, cacheKey);
}

try {
  const host = startHost();
  // Without a ready check, the agent waits only so long for the port. If compiling takes longer, requests wait here.
  await Promise.race([host, sleep(limits.closedPortMs * 0.8)]);
  const server = new ComponentServer(host, options.timeoutSeconds);
  const stopped = Promise.race(stopSignals.map((signal) => once(process, signal)));
  await server.listen(port);
  log(`serving ${options.file} on port ${port} with ${(await host).name}`);
  await stopped;
  await server.drain();
  process.exit(0);
} catch (error) {
  log(`cannot serve ${options.file}: ${messageOf(error)}`);
  process.exit(1);
}
