// Tests run in a random order, so none may depend on another. The steps of a journey are the one exception.

import { beforeEach, describe, test, type TestAPI } from 'vitest';

/** Declares a step as `test` declares a test, also with `each`, `for`, `skipIf` and a timeout. */
export type Step = TestAPI;

/**
 * Declares steps that run in order, each on what the earlier ones left. Once a step has failed, the rest are skipped:
 * they could only repeat its failure, each after a timeout.
 */
export function journey(
  title: string,
  declare: (step: Step) => void,
  options: { readonly skip?: boolean } = {},
): void {
  // oxlint-disable-next-line vitest/valid-title -- the caller gives the title
  describe(title, { ...options, shuffle: false }, () => {
    let hasFailed = false;
    beforeEach(({ skip, onTestFailed }) => {
      skip(hasFailed, 'an earlier step failed');
      onTestFailed(() => void (hasFailed = true));
    });
    declare(test);
  });
}
