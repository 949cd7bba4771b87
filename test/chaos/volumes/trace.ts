// The file in which each process of the ledger records what it found and wrote. It is outside the volumes, so no check relies on the cluster.

import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { type EntryOf, groupBy, nowMs } from '../history.ts';
import type { Contents } from './rows.ts';

interface Line {
  readonly process: string;
  /** The rows in the volumes so far. */
  readonly rows: number;
  readonly atMs: number;
  readonly wallMs: number;
  /** Only in the first line of a process. */
  readonly found?: Contents;
}

export function record(file: string, line: Omit<Line, 'atMs' | 'wallMs'>): void {
  appendFileSync(file, `${JSON.stringify({ ...line, atMs: nowMs(), wallMs: Date.now() })}\n`);
}

export function linesIn(file: string): Line[] {
  const texts = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  return texts.map((text) => JSON.parse(text) as Line);
}

/** In the order of their starts. */
export function writersIn(file: string): EntryOf<'writer'>[] {
  return [...groupBy(linesIn(file), ({ process }) => process)].flatMap(([process, lines]) => {
    const [{ found, atMs: beginMs }] = lines;
    const { rows, atMs: endMs } = lines.at(-1) ?? lines[0];
    return found === undefined ? [] : [{ kind: 'writer', process, found, rows, beginMs, endMs }];
  });
}
