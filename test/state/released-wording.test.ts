// Rewordings of refusals that the recorded logs of test/released do not contain. The right side is quoted from 0.3.0.

import { expect, test } from 'vitest';
import { toReleasedWording } from '../../src/server/state/apply/released-wording.ts';

test.each([
  [
    'A port is taken on every node: fix the listed errors.',
    'A port is taken on every node: mend what is listed.',
  ],
  [
    'Revision 2 could not run with the current settings and secrets.',
    'Revision 2 could not run with the settings that there are now.',
  ],
  [
    'Revision 2 has a port that is taken on every node.',
    'Revision 2 has a port on which every node listens by now.',
  ],
  [
    'There is no revision 9 of the service "web". Kept revisions: 1, 2.',
    'There is no revision 9 of the service "web": kept is 1, 2.',
  ],
  [
    'The certificate "a" is used by the route "b": remove it there first.',
    'The certificate "a" is used by the route "b": take it out of there first.',
  ],
  [
    'A cluster has at most 1000 routes: delete unused ones.',
    'There can be 1000 routes: delete those that nobody needs.',
  ],
  [
    'A cluster has at most 1000 tokens: revoke unused ones with `orion token revoke`.',
    'There are 1000 tokens: revoke those that nobody needs (orion token revoke).',
  ],
  ['A channel is not valid: fix the listed errors.', 'A channel is not valid: fix the listed errors.'],
])('below level 4, %j is stored in the released wording', (current, released) => {
  expect(toReleasedWording(current)).toBe(released);
});
