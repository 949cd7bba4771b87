// The file in an agent's directory that remembers the relay port of its proxy (proxy/relay-port.ts).

import { readFileSync, writeFileSync } from 'node:fs';

const fileIn = (directory: string): string => `${directory}/relay-port`;

export function readRelayPort(directory: string): number | undefined {
  try {
    const port = Number(readFileSync(fileIn(directory), 'utf8'));
    return Number.isInteger(port) && port > 0 && port < 65_536 ? port : undefined;
  } catch {
    return undefined;
  }
}

/** Writes only a change. Never throws. */
export function saveRelayPort(directory: string, port: number): void {
  try {
    if (port !== readRelayPort(directory)) writeFileSync(fileIn(directory), `${port}\n`);
  } catch {
    // The next proxy chooses again.
  }
}
