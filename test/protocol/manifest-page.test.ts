// docs/reference/manifest.md describes every field of a service and of a route.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { manifestRouteSchema } from '../../src/model/manifest/route-schema.ts';
import { manifestServiceSchema } from '../../src/model/manifest/schema.ts';

const page = readFileSync(new URL('../../docs/reference/manifest.md', import.meta.url), 'utf8');

/** Of the tables in a section. */
function rowsIn(title: string): readonly (string | undefined)[] {
  const [, section = ''] = page.split(`\n## ${title}\n`);
  return [...(section.split('\n## ')[0] ?? '').matchAll(/^\| `(\w+)` \|/gm)].map(([, name]) => name);
}

test('docs/reference/manifest.md has a row for every field of a service and of a route, and for no other', () => {
  expect(rowsIn('Fields of a service')).toEqual(Object.keys(manifestServiceSchema.shape));
  expect(rowsIn('Routes')).toEqual(Object.keys(manifestRouteSchema.shape));
});
