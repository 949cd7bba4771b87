// The lists in docs/reference/client.md match the code.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { kinds } from '../../src/model/kinds.ts';

const page = readFileSync(new URL('../../docs/reference/client.md', import.meta.url), 'utf8');

/** The names that start a code span in the paragraph or table that begins with `start`. Of a table, only the first column. */
function namesIn(start: string): readonly string[] {
  const block = page.split('\n\n').find((text) => text.startsWith(start)) ?? '';
  const listed = block.replaceAll(/ \| .*/g, '');
  return [...listed.matchAll(/`(\w+)[^`]*`/g)].map(([, name = '']) => name).toSorted();
}

function methodsOf(prototype: object): readonly string[] {
  if (prototype === Object.prototype) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(prototype))
    .filter(([name, { value }]) => name !== 'constructor' && typeof value === 'function')
    .map(([name]) => name);
  return [...own, ...methodsOf(Object.getPrototypeOf(prototype))];
}

test('the page lists exactly the methods of the client', () => {
  expect(namesIn('| method |')).toEqual(methodsOf(OrionClient.prototype).toSorted());
});

test('the page lists exactly the kinds and their collections', () => {
  const collections = Object.values(kinds).map(({ plural }) => plural);
  expect(namesIn('Kinds are')).toEqual(Object.keys(kinds).toSorted());
  expect(namesIn('Collections are')).toEqual(collections.toSorted());
});
