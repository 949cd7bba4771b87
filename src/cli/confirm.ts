// Asks for confirmation before a risky change.

import { createInterface } from 'node:readline/promises';
import { OrionError } from '../lib/errors.ts';
import { escaped } from '../views/text.ts';
import type { Context } from './context.ts';
import { isTerminal } from './is-terminal.ts';

/** Resolves if the user confirms at the terminal. Throws `USAGE` otherwise; scripts must pass `--yes`. */
export async function confirm(
  { stdin, stderr }: Pick<Context, 'stdin' | 'stderr'>,
  consequence: string,
): Promise<void> {
  if (!isTerminal(stdin)) {
    throw new OrionError(
      'USAGE',
      `${consequence}: there is no terminal to confirm this; pass --yes to proceed`,
    );
  }
  if (!(await agrees({ stdin, stderr }, `${consequence}. Go on? [y/N] `)))
    throw new OrionError('USAGE', 'not confirmed: nothing was changed');
}

/** Asks at the terminal. Throws `USAGE` for Ctrl-C and Ctrl-D. */
export async function agrees(
  { stdin, stderr }: Pick<Context, 'stdin' | 'stderr'>,
  question: string,
): Promise<boolean> {
  const terminal = createInterface({ input: stdin, output: stderr });
  try {
    return /^y(es)?$/i.test((await terminal.question(escaped(question))).trim());
  } catch (error) {
    if (!(error instanceof Error && error.name === 'AbortError')) throw error;
    stderr.write('\n');
    throw new OrionError('USAGE', 'not confirmed: nothing was changed');
  } finally {
    terminal.close();
  }
}
