// Tests run in a random order, so none may depend on another. The steps of a journey are the one exception.

import { describe, test, type TestContext } from 'vitest';

export type Step = (title: string, run: (context: TestContext) => Promise<void> | void) => void;

/**
 * Declares steps that run in order, each on what the earlier ones left. Once a step has failed, the rest are skipped:
 * they could only repeat its failure, each after a timeout.
 */
export function journey(
  title: string,
  declare: (step: Step) => void,
  options: { readonly skip?: boolean } = {},
): void {
  describe(title, { ...options, shuffle: false }, () => {
    let hasFailed = false;
    declare((stepTitle, run) =>
      test(stepTitle, async (context) => {
        context.skip(hasFailed, 'an earlier step failed');
        context.onTestFailed(() => void (hasFailed = true));
        await run(context);
      }),
    );
  });
}
