// Asks for confirmation before a risky change.

import { createInterface } from 'node:readline/promises';
import { OrionError } from '../lib/errors.ts';
import { escaped } from '../views/text.ts';
import type { Context } from './context.ts';
import { isTerminal } from './is-terminal.ts';

type Terminal = Pick<Context, 'stdin' | 'stderr'>;

/** Resolves if the user confirms at the terminal. Throws `USAGE` otherwise; scripts must pass `--yes`. */
export async function confirm({ stdin, stderr }: Terminal, consequence: string): Promise<void> {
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
export const agrees = async (context: Terminal, question: string): Promise<boolean> =>
  /^y(es)?$/i.test(await answerTo(context, question));

/** Lets the user pick one of `choices` by its number. None is the default, so any other answer throws `USAGE`. */
export async function pick<Value>(
  context: Terminal,
  situation: string,
  choices: readonly (readonly [text: string, value: Value])[],
): Promise<Value> {
  for (const line of [situation, ...choices.map(([text], at) => `  ${at + 1}  ${text}`)])
    context.stderr.write(`${escaped(line)}\n`);
  const answer = await answerTo(context, `Which one? [1-${choices.length}] `);
  const chosen = choices.find((_, at) => answer === String(at + 1));
  if (chosen === undefined) throw new OrionError('USAGE', 'not chosen: nothing was changed');
  return chosen[1];
}

async function answerTo({ stdin, stderr }: Terminal, question: string): Promise<string> {
  const terminal = createInterface({ input: stdin, output: stderr });
  try {
    return (await terminal.question(escaped(question))).trim();
  } catch (error) {
    if (!(error instanceof Error && error.name === 'AbortError')) throw error;
    stderr.write('\n');
    throw new OrionError('USAGE', 'not confirmed: nothing was changed');
  } finally {
    terminal.close();
  }
}
