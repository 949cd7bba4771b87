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
  const terminal = createInterface({ input: stdin, output: stderr });
  try {
    const response = await terminal.question(`${escaped(consequence)}. Go on? [y/N] `);
    if (/^y(es)?$/i.test(response.trim())) return;
  } catch (error) {
    if (!(error instanceof Error && error.name === 'AbortError')) throw error;
    stderr.write('\n'); // Ctrl-C or Ctrl-D in place of an answer: a no.
  } finally {
    terminal.close();
  }
  throw new OrionError('USAGE', 'not confirmed: nothing was changed');
}
