// Keeps `docker start` from running a kept container (C7 of container-runtime.ts).
//
// The container mounts a file, its gate, and no engine starts a container without the source of a mount. The gate is a plain file only
// during the agent's own start. Afterwards it is a link into the container's process in /proc: `docker cp` needs all sources, and
// the kernel closes this one when the process ends, also while no agent runs.

import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Mounted } from './body-part.ts';

/** The engine's error shows it. */
const gateIn = (directory: string): string => join(directory, 'only-orion-starts-this-container');

export const gateMountOf = (directory: string): Mounted => ({
  source: gateIn(directory),
  target: '/.orion-gate',
  readOnly: true,
});

/** `directory` must exist. */
export function openGate(directory: string): void {
  closeGate(directory);
  fs.writeFileSync(gateIn(directory), '', { flag: 'wx', mode: 0o444 });
}

export function tieGate(directory: string, pid: number): void {
  if (!fs.existsSync(directory)) return;
  const next = `${gateIn(directory)}.next`;
  fs.rmSync(next, { force: true });
  fs.symlinkSync(`/proc/${pid}/comm`, next);
  fs.renameSync(next, gateIn(directory));
}

export function closeGate(directory: string): void {
  fs.rmSync(gateIn(directory), { force: true });
}
