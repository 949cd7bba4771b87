// The folder that a failed run leaves: timeline, history and the command that repeats it, beside the logs.

import { mkdirSync, mkdtempSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { projectRoot } from '../../e2e/program.ts';
import { type History, nowMs } from '../history.ts';
import { timelineOf } from './timeline.ts';

const entriesPerWrite = 1_000;

export function makeDirectory(name: string): string {
  const parent = join(projectRoot, '.orion/chaos');
  mkdirSync(parent, { recursive: true });
  return mkdtempSync(join(parent, `${name}-`));
}

export async function writeReport(
  directory: string,
  history: History,
  { title, command, verdict }: { readonly title: string; readonly command: string; readonly verdict: string },
): Promise<void> {
  const page = { title, summary: `${command}\n\n${verdict}`, epochMs: Date.now() - nowMs() };
  await writeFile(join(directory, 'history.jsonl'), linesOf(history));
  await writeFile(join(directory, 'repeat.sh'), `#!/bin/sh\ncd "$(dirname "$0")" && ${command}\n`, {
    mode: 0o755,
  });
  await writeFile(join(directory, 'timeline.html'), timelineOf(history, page));
}

/** A long history does not fit into one string. */
function* linesOf(history: History): Iterable<string> {
  for (let from = 0; from < history.length; from += entriesPerWrite) {
    yield history
      .slice(from, from + entriesPerWrite)
      .map((entry) => `${JSON.stringify(entry)}\n`)
      .join('');
  }
}
