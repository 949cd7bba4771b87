// Saves the state of the terminal UI in `orion/tui.json` under $XDG_STATE_HOME or ~/.local/state. The file is replaced atomically, and
// write errors are ignored.

import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { makeDirectories } from '../src/platform/fs/directories.ts';
import { replaceFile } from '../src/platform/fs/durable-file.ts';
import { emptyMemory, type Memory, parseMemory } from '../src/views/model/memory.ts';

export function memoryPath(env: Readonly<Record<string, string | undefined>>): string {
  const { XDG_STATE_HOME = '' } = env;
  const base = XDG_STATE_HOME.startsWith('/') ? XDG_STATE_HOME : join(homedir(), '.local', 'state');
  return join(base, 'orion', 'tui.json');
}

export function readMemory(path: string): Memory {
  try {
    return parseMemory(readFileSync(path, 'utf8'));
  } catch {
    return emptyMemory;
  }
}

export function writeMemory(path: string, memory: Memory): void {
  try {
    makeDirectories(dirname(path), 0o700);
    replaceFile(path, `${JSON.stringify(memory, undefined, 2)}\n`, { temporary: `${path}.${process.pid}` });
  } catch {
    // The home directory is not writable, so the next start uses the defaults.
  }
}
