// Users that every Debian system has, for tests that run as root.

import { spawnSync } from 'node:child_process';
import { mainFile } from './program.ts';

export const [nobody, daemon] = [65_534, 1];

/** False without root, and where that user cannot read this build. */
export const canRunAs = (uid: number): boolean =>
  process.getuid?.() === 0 &&
  spawnSync(process.execPath, [mainFile, '--version'], { uid, gid: uid }).status === 0;
