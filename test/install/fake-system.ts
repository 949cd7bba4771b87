// A machine in a temporary directory, whose programs a test stands in for.

import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { System } from '../../src/cli/install/system.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

export async function fakeSystem(run: System['run'] = () => ''): Promise<System> {
  return { root: await tempDirectory(), isRoot: true, hasSystemd: true, run, asRoot: () => 1 };
}

export function put(path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  chmodSync(path, mode);
}
