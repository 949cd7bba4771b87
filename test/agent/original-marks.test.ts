// The recognition of a conversion's original under other paths.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { marksOf, recognise } from '../../agent/volumes/conversion/marks.ts';
import type { Former } from '../../src/model/volumes/conversion-schema.ts';
import { temporaryDirectory } from './rig.ts';

/** `notes/data` has been converted on n1. */
class Bench {
  readonly #directory = fs.realpathSync(temporaryDirectory());
  readonly former: Former;

  constructor() {
    this.put('notes/data/db/rows', 'january', 1);
    const path = this.at('notes/data');
    this.former = {
      volume: 'v',
      node: 'n1',
      path,
      readAt: '2100-01-01T00:00:00Z',
      marks: marksOf('n1', path),
    };
  }

  at(path: string): string {
    return join(this.#directory, path);
  }

  put(path: string, text: string, seconds: number): void {
    fs.mkdirSync(this.at(join(path, '..')), { recursive: true });
    fs.writeFileSync(this.at(path), text);
    fs.utimesSync(this.at(path), seconds, seconds);
  }

  likenessOf(path: string, node = 'n1'): string | undefined {
    return recognise(node, [this.at(path)], [this.former])[0]?.likeness;
  }
}

test('it is recognised after a rename, also from above and below, after an edit, and by the gap that it has left', () => {
  const bench = new Bench();
  fs.renameSync(bench.at('notes'), bench.at('journal'));
  bench.put('journal/data/db/rows', 'edited', 2);
  for (const path of ['journal/data', 'journal/data/db', 'journal'])
    expect(bench.likenessOf(path)).toBe('same');
  expect(bench.likenessOf('journal/data', 'n2')).toBeUndefined();
  fs.renameSync(bench.at('journal/data'), bench.at('moved'));
  expect(['moved', 'journal/data', 'journal/other'].map((path) => bench.likenessOf(path))).toEqual([
    'same',
    'same',
    undefined,
  ]);
});

test.each([
  ['january', 1, 'same'],
  ['january', 2, 'similar'],
  ['october', 1, undefined],
])('on another node, a directory with "%s" of the time %i is %s', (text, seconds, likeness) => {
  const bench = new Bench();
  bench.put('copy/files/db/rows', text, seconds);
  expect(bench.likenessOf('copy/files', 'n2')).toBe(likeness);
});

test('its own path is left to the importer, and a link is given that path', () => {
  const bench = new Bench();
  fs.symlinkSync('notes', bench.at('link'));
  expect(recognise('n1', [bench.at('notes'), bench.at('link')], [bench.former])).toEqual([
    { path: bench.at('link'), volume: 'v', likeness: 'same', ownPath: bench.at('notes') },
  ]);
});

test('one without marks, from release 0.4.0, is compared directly, or suspected once its project has vanished', () => {
  const bench = new Bench();
  delete bench.former.marks;
  bench.put('copy/data/db/rows', 'january', 1);
  bench.put('other/data/db/rows', 'other', 1);
  expect([bench.likenessOf('copy/data'), bench.likenessOf('other/data')]).toEqual(['same', undefined]);
  fs.renameSync(bench.at('notes'), bench.at('journal'));
  expect(bench.likenessOf('journal/data')).toBe('similar');
});

test('the marks of a single file say nothing about its content', () => {
  const [first, second] = ['hunter2', 'letmein'].map((password) => {
    const path = join(temporaryDirectory(), 'password');
    fs.writeFileSync(path, password);
    return marksOf('n1', path).content;
  });
  expect(first).toBe(second);
});
