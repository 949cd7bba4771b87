// The image of an undo to a pull that was overtaken before it had resolved its tag.

import { expect, test } from 'vitest';
import type { RevisionRow } from '../../src/model/records.ts';
import { withResolvedImage } from '../../src/server/state/resolved-image.ts';
import { UpdateWorld } from '../control/update-world.ts';

const imageWith = (id: string) => ({ id, digests: [], nodes: {} });

test.for([
  ['edit', 'later'],
  ['restart', 'later'],
  ['pull', 'earlier'],
  ['edit pull', 'earlier'],
  ['pull edit', 'earlier'],
] as const)('after %s, it gets the %s image', async ([changes, id]) => {
  const [first] = (await UpdateWorld.running({ web: { image: 'web:latest' } })).lab.state.revisionsOf('web');
  const { image: _image, ...base } = first as RevisionRow;
  const pull: RevisionRow = { ...base, revision: 2, result: 'superseded' };
  const rows = [{ ...base, image: imageWith('earlier') }, pull];
  for (const [at, change] of changes.split(' ').entries()) {
    const { spec } = rows.at(-1) ?? pull;
    rows.push({
      ...pull,
      revision: at + 3,
      spec: change === 'edit' ? { ...spec, env: { LEVEL: 'debug' } } : spec,
      ...(change === 'restart' && { repeats: 2 }),
      ...(at === changes.split(' ').length - 1 && { image: imageWith('later') }),
    });
  }
  expect(withResolvedImage(pull, rows).image?.id).toBe(id);
});
