// The file in an agent's directory with those of orion's ports for copies that apps publish. The programs that listen for copies
// leave these to the apps (agent/network/node-transport.ts), and the firewall must admit the ports that they take instead.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const appPortsFile = 'app-ports';

export function readAppPorts(directory: string | undefined): readonly number[] {
  try {
    return directory === undefined
      ? []
      : readFileSync(join(directory, appPortsFile), 'utf8').split(',').map(Number);
  } catch {
    return [];
  }
}

/** Writes only a change. Never throws. */
export function saveAppPorts(directory: string, ports: readonly number[]): void {
  if (ports.join() === readAppPorts(directory).join()) return;
  try {
    if (ports.length === 0) rmSync(join(directory, appPortsFile));
    else writeFileSync(join(directory, appPortsFile), ports.join());
  } catch {
    // The proxy reports the port as held, and the next change of a service tries again.
  }
}
