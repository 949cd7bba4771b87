// At which port other proxies reach this one: chosen once and kept, since they go on with what they heard last.

import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';

const defaultPort = 8_060;
/** Further ones, for machines on which several users or clusters have proxies. */
const portsMax = 100;
const fileName = 'relay-port';

/** `directory`: of an agent. Undefined: all ports are in use. */
export async function chooseRelayPort(directory: string): Promise<number | undefined> {
  const path = join(directory, fileName);
  const kept = read(path);
  const others = Array.from({ length: portsMax }, (_, i) => defaultPort + i);
  for (const port of kept === undefined ? others : [kept, ...others]) {
    if (!(await isFree(port))) continue;
    if (port !== kept) keep(path, port);
    return port;
  }
  return undefined;
}

function read(path: string): number | undefined {
  try {
    const port = Number(readFileSync(path, 'utf8'));
    return Number.isInteger(port) && port > 0 && port < 65_536 ? port : undefined;
  } catch {
    return undefined;
  }
}

/** A disk that takes nothing costs only that: the next proxy chooses anew. */
function keep(path: string, port: number): void {
  try {
    writeFileSync(path, `${port}\n`);
  } catch {
    // The proxy serves all the same.
  }
}

const isFree = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ port, exclusive: true }, () => server.close(() => resolve(true)));
  });
