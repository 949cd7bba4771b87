// Runs a hook's actions in order. Each is retried until it passes; one that runs out of retries fails the hook.

import { backoffMs } from '../../src/lib/backoff.ts';
import { limits } from '../../src/lib/limits.ts';
import { sleep } from '../../src/lib/until.ts';
import { type HookAction, hookDefaults, type HookEnd } from '../../src/model/services/hooks.ts';
import type { Answer } from './command.ts';

export type Ended = Extract<HookEnd, { kind: 'ended' }>;

/** Back-off between attempts. */
const retryMs = { baseMs: 1_000, maxMs: 30_000 };

/** `signal` aborts the hook at once. */
export async function runActions(
  actions: readonly HookAction[],
  options: {
    readonly nameOf: (action: HookAction) => string;
    readonly run: (action: HookAction, signal: AbortSignal) => Promise<Answer>;
    readonly signal: AbortSignal;
    /** Random numbers in `[0, 1)`. */
    readonly fraction: () => number;
  },
): Promise<Ended> {
  const startMs = performance.now();
  const told: string[] = [];
  const outputs: string[] = [];
  let hasPassed = true;
  for (const action of actions) {
    const { answer, tries } = await runAction(action, options);
    const often = tries === 1 ? '' : ` at try ${tries}`;
    told.push(`${options.nameOf(action)} ${answer.words}${often}`);
    if (answer.output !== '') outputs.push(answer.output);
    hasPassed = answer.hasPassed;
    if (!hasPassed) break;
  }
  return {
    kind: 'ended',
    hasPassed,
    words: told.join('; ').slice(-limits.hookReportChars),
    output: outputs.join('\n').slice(-limits.hookReportChars),
    seconds: Math.round(performance.now() - startMs) / 1_000,
  };
}

async function runAction(
  action: HookAction,
  { run, signal, fraction }: Parameters<typeof runActions>[1],
): Promise<{ readonly answer: Answer; readonly tries: number }> {
  const { timeoutSeconds = hookDefaults.timeoutSeconds, retries = hookDefaults.retries } = action;
  for (let tries = 1; ; tries += 1) {
    const limit = AbortSignal.timeout(timeoutSeconds * 1_000);
    const answer = await run(action, AbortSignal.any([signal, limit]));
    const isLate = !answer.hasPassed && limit.aborted && !signal.aborted;
    const said = isLate ? { ...answer, words: `took longer than ${timeoutSeconds} s` } : answer;
    if (said.hasPassed || signal.aborted || tries > retries) return { answer: said, tries };
    await sleep(backoffMs(tries - 1, fraction(), retryMs), { signal }).catch(() => {});
    if (signal.aborted) return { answer: said, tries };
  }
}
