// Runs a component with `wasmtime serve`, if it is on the PATH and can enforce the service's permissions.
//
// wasmtime cannot restrict hosts or make a mount read-only, and a path may not contain `::`. Its cache is off, because a
// service could change that through a mount. The flags were checked against the source of wasmtime.

import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';
import { createInterface } from 'node:readline';
import { type Host, type HostOptions, log } from './host.ts';

/** The agent signals all processes of a replica, but wasmtime must outlive the requests in flight. It handles SIGINT itself. */
const ignoringStopSignals = 'trap "" TERM QUIT HUP USR1 USR2; exec "$0" "$@"';

/** The interfaces that send requests, in WASI 0.2 and 0.3. A component contains the names of its imports verbatim. */
const clientInterfaces = ['wasi:http/outgoing-handler', 'wasi:http/client', 'wasi:http/handler'];

function obstacle({ mounts, allowHosts }: HostOptions, component: Buffer): string | undefined {
  if (mounts.some(({ readOnly }) => readOnly === true)) return 'it has no read-only mounts';
  if (mounts.some(({ source, target }) => `${source}${target}`.includes('::')))
    return 'it cannot mount a path with ::';
  if (!allowHosts.includes('*') && clientInterfaces.some((name) => component.includes(name)))
    return 'it cannot enforce wasm.allowHosts';
  return undefined;
}

const argumentsOf = ({ file, mounts, timeoutSeconds, memoryBytesMax }: HostOptions): readonly string[] => [
  'serve',
  '--addr=127.0.0.1:0',
  '-Scli,inherit-env',
  // Its cache holds native code, which a service could replace through a mount.
  '-Ccache=n',
  // Later than the server's deadline, because wasmtime responds with 500.
  `-Wtimeout=${timeoutSeconds + 1}s,max-memory-size=${memoryBytesMax}`,
  ...mounts.map(({ source, target }) => `--dir=${source}::${target}`),
  file,
];

export async function maybeStartWasmtime(options: HostOptions, component: Buffer): Promise<Host | undefined> {
  const program = (process.env['PATH'] ?? '')
    .split(delimiter)
    .map((directory) => join(directory, 'wasmtime'))
    .find((path) => isAbsolute(path) && existsSync(path));
  if (program === undefined) return undefined;
  const reason = obstacle(options, component);
  const port = reason === undefined ? await start(program, argumentsOf(options)) : undefined;
  if (port === undefined) {
    log(`not using wasmtime: ${reason ?? 'it failed to start'}`);
    return undefined;
  }
  const lease = { port, finished: Promise.resolve(), release: () => undefined };
  return { name: 'wasmtime', acquire: () => Promise.resolve(lease) };
}

/** Resolves to its port, or to undefined if it exits first. A later exit ends the replica. */
function start(program: string, args: readonly string[]): Promise<number | undefined> {
  const child = spawn('/bin/sh', ['-c', ignoringStopSignals, program, ...args], {
    stdio: ['ignore', 'inherit', 'pipe'],
  });
  process.once('exit', () => child.kill('SIGKILL'));
  return new Promise((resolve, reject) => {
    let isServing = false;
    const lines = createInterface(child.stderr).on('line', (line) => {
      const port = /^Serving HTTP on http:\/\/127\.0\.0\.1:(\d+)/.exec(line)?.[1];
      if (port === undefined) return log(line);
      isServing = true;
      lines.close();
      child.stderr.pipe(process.stderr);
      resolve(Number(port));
    });
    child.once('error', reject).once('close', (code, signal) => {
      if (!isServing) return resolve(undefined);
      log(`wasmtime exited with ${signal ?? `status ${code}`}`);
      process.exit(code ?? 1);
    });
  });
}
