// Mutations and broken builds patch the product by find and replace, so a rename can silently detach them.
// This checks that each still applies, without running a simulation. Broken builds patch dist/: build first.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { brokenText, bugs } from '../chaos/broken.ts';
import { projectRoot } from '../e2e/program.ts';
import { lifeMutations } from './life/mutations.ts';
import { mutations } from './mutations/all.ts';
import { applyEdits } from './mutations/mutation.ts';
import { appMutations } from './whole/apps/mutations.ts';
import { mirrorMutations } from './whole/mirrors/mutations.ts';
import { wholeMutations } from './whole/mutations/all.ts';
import { leaseMutations, volumeMutations } from './whole/volumes/mutations.ts';

test.each([
  ...mutations,
  ...wholeMutations,
  ...appMutations,
  ...volumeMutations,
  ...leaseMutations,
  ...mirrorMutations,
  ...lifeMutations,
])('the mutation applies to $file: $name', (mutation) => {
  const source = readFileSync(join(projectRoot, mutation.file), 'utf8');
  expect(applyEdits(source, mutation)).not.toBe(source);
});

test.each(Object.entries(bugs))('the broken build for the check %s applies', (_check, bug) => {
  expect(brokenText(bug)).toContain(bug.replace[1]);
});

test('a mutation that does not apply is rejected', () => {
  const edits = [{ find: 'no such text', replace: '' }];
  const mutation = { name: 'misfit', source: '', file: 'raft/log.ts', edits };
  expect(() => applyEdits('some text', mutation)).toThrow(/finds 0 times/);
});
