import { expect, test } from 'vitest';
import { like } from './wording.ts';

const outline = like('ports[0]: … port 80 … orion why web');

test.each(['ports[0]: port 80 orion why web', 'ports[0]: it has port 80, which is taken: run orion why web'])(
  'other words between the facts match: %j',
  (message) => expect(message).toEqual(outline),
);

test.each([
  'ports[1]: port 80: orion why web',
  'ports0: port 80: orion why web',
  'x.ports[0]: port 80: orion why web',
  'ports[0]: export 80: orion why web',
  'ports[0]: port 8080: orion why web',
  'ports[0]: port 80.5: orion why web',
  'ports[0]: port 80: orion why web2',
  'ports[0]: orion why web: port 80',
  'ports[0]: port 80 is taken\nrun orion why web',
])('another place, figure, hint, order or line does not match: %j', (message) => {
  expect(message).not.toEqual(outline);
});

test('a gap at either end takes whole words', () => {
  expect(['3 peers', 'it has 3 peers.', 'it has 3 peers now']).toEqual(Array(3).fill(like('… 3 peers …')));
  expect(['13 peers', '3 peers2']).not.toContainEqual(like('… 3 peers …'));
});
