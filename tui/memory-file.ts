// Saves the state of the terminal UI in `orion/tui.json` under $XDG_STATE_HOME or ~/.local/state. The file is replaced atomically, and
// write errors are ignored.

import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseJson } from '../src/lib/json.ts';
import { isRaw } from '../src/model/documents/raw.ts';
import { kinds } from '../src/model/kinds.ts';
import { makeDirectories } from '../src/platform/fs/directories.ts';
import { replaceFile } from '../src/platform/fs/durable-file.ts';
import { shownKinds } from '../src/views/kinds/list.ts';
import { commandsMax, emptyMemory, type Memory, type Sort } from '../src/views/model/memory.ts';
import { otherViewIds } from '../src/views/model/view-ids.ts';

const viewIds = [...otherViewIds, ...shownKinds.map((kind) => kinds[kind].plural)];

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

/** Invalid fields fall back to their defaults. */
export function parseMemory(text: string): Memory {
  const value = parseJson(text);
  if (!isRaw(value)) return emptyMemory;
  const { view, sorts, commands, wrap } = value;
  return {
    view: viewIds.find((id) => id === view) ?? emptyMemory.view,
    sorts: isRaw(sorts) ? Object.fromEntries(Object.entries(sorts).flatMap(sortEntry)) : {},
    commands: Array.isArray(commands)
      ? commands.filter((one) => typeof one === 'string').slice(-commandsMax)
      : [],
    wrap: wrap === true,
  };
}

function sortEntry([view, sort]: [string, unknown]): [string, Sort][] {
  if (!isRaw(sort) || typeof sort['column'] !== 'string') return [];
  return [[view, { column: sort['column'], descending: sort['descending'] === true }]];
}
