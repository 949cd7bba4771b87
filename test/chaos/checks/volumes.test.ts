// The check `volumes` and the inspection of the ledger's files accept correct data, and find each kind of violation.

import { cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Entry, EntryOf } from '../history.ts';
import { type Directories, inspect, writeRow } from '../volumes/rows.ts';
import { volumes } from './volumes.ts';

const empty = { rows: 0, last: '' };
const first: Entry = { kind: 'writer', process: 'a/1', found: empty, rows: 100, beginMs: 0, endMs: 1_000 };
const failover: Entry = { kind: 'failover', from: 'a', atMs: 900, copiedRows: 60 };

const second = (rows: number, more: Partial<EntryOf<'writer'>> = {}): Entry => ({
  kind: 'writer',
  process: 'b/2',
  found: { rows, last: 'a/1' },
  rows: 200,
  beginMs: 2_000,
  endMs: 3_000,
  ...more,
});

const copy = (found: EntryOf<'copy'>['found']): Entry => ({ kind: 'copy', node: 'b', found, copiedRows: 60 });

test('a move keeps every row, and a failover those of the reported copy', () => {
  expect([...volumes([first, second(100), copy({ rows: 60, last: 'a/1' })])]).toEqual([]);
  expect([...volumes([first, failover, second(60)])]).toEqual([]);
});

test.each<[string, Entry[]]>([
  ['found 99 rows, and lost 1', [second(99)]],
  ['found 59 rows, and lost 1', [failover, second(59)]],
  ['found 60 rows, and lost 40', [failover, second(60, { process: 'a/2' })]],
  ['wrote for 0.5 s after', [second(100, { beginMs: 500 })]],
  ['found the rows of c/3', [second(100, { found: { rows: 100, last: 'c/3' } })]],
  ['started on broken data', [second(100, { found: { rows: 100, last: 'a/1', problem: 'torn' } })]],
  ['is not whole', [copy({ ...empty, problem: 'torn' })]],
  ['has 59 rows, after one with 60', [copy({ rows: 59, last: 'a/1' })]],
])('it reports "%s"', (text, entries) => {
  expect([...volumes([first, ...entries])]).toEqual([expect.stringContaining(text)]);
});

test('files of two moments do not pass the inspection', () => {
  const root = mkdtempSync(join(tmpdir(), 'orion-ledger-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const at = (name: string): Directories => ({
    debit: join(root, name, 'debit'),
    credit: join(root, name, 'credit'),
  });
  const [live, old] = [at('live'), at('old')];
  for (const directory of Object.values(live)) mkdirSync(directory, { recursive: true });
  for (let index = 0; index < 300; index += 1) {
    if (index === 290) cpSync(join(root, 'live'), join(root, 'old'), { recursive: true });
    writeRow(live, index, 'a/1');
  }
  expect([inspect(old), inspect(live)]).toEqual([
    { rows: 290, last: 'a/1' },
    { rows: 300, last: 'a/1' },
  ]);
  expect(inspect({ ...live, credit: old.credit }).problem).toContain('the volumes differ');
  cpSync(join(live.debit, 'blocks'), join(old.debit, 'blocks'));
  expect(inspect(old).problem).toContain('from another moment');
});
