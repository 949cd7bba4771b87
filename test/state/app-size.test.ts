// How many members an app may have at each level.

import { expect, test } from 'vitest';
import { applying, Lab, newState } from './lab.ts';

test.each([
  [5, 101, 'refused'],
  [6, 250, 'applied'],
  [6, 251, 'refused'],
])('at level %i, an app of %i services is %s', (level, length, kind) => {
  const services = Object.fromEntries(Array.from({ length }, (_, at) => [`s${at}`, { app: 'big' }]));
  expect(new Lab(newState(), level).run(applying('big', services)).kind).toBe(kind);
});
