// Classifies the failures of individual peers and combines them into one error.

import { isOrionError, messageOf, OrionError, type ErrorCode } from '../lib/errors.ts';

/** Temporary refusals: nothing was applied, and a retry may succeed. The most significant comes first. */
export const passingCodes = ['NO_QUORUM', 'NO_LEADER', 'BUSY', 'RATE_LIMITED'] as const;

/** Whether another peer would fail, too. `canRepeat`: the request is safe to send again. */
export function isFinal(error: unknown, canRepeat: boolean): boolean {
  if (!isOrionError(error)) return false;
  if (isOrionError(error, 'OUTCOME_UNKNOWN')) return !canRepeat;
  return !isOrionError(error, ...passingCodes);
}

/** Whether the same peer may succeed shortly, because it or this machine is busy. */
export function isPassing(error: unknown, canRepeat: boolean): boolean {
  if (isOrionError(error)) return !isFinal(error, canRepeat);
  return isTimeout(error);
}

/** A timeout may be the cause of another error. */
const isTimeout = (error: unknown): boolean =>
  error instanceof Error && (error.name === 'TimeoutError' || isTimeout(error.cause));

/** The most significant error that a peer returned. Peers that did not respond are ignored. */
export function lastWord(failures: ReadonlyMap<string, unknown>): OrionError {
  const codes: readonly ErrorCode[] = ['OUTCOME_UNKNOWN', ...passingCodes];
  const told = [...failures.values()].filter((error) => isOrionError(error));
  const first = codes.flatMap((code) => told.filter((error) => error.code === code));
  return first[0] ?? told[0] ?? unreachable(failures);
}

/** No peer responded. */
export function unreachable(failures: ReadonlyMap<string, unknown>): OrionError {
  const tried = [...failures].map(([peer, error]) => `${peer} (${reasonOf(error)})`).join(', ');
  return new OrionError('UNREACHABLE', `No peer answered: tried ${tried}. Is one running there?`);
}

function reasonOf(error: unknown): string {
  if (isTimeout(error)) return 'no answer in time';
  // fetch hides what happened in the cause of its error.
  const cause = error instanceof Error ? (error.cause ?? error) : error;
  const code = cause instanceof Error && 'code' in cause ? String(cause.code) : '';
  return /^E[A-Z]+$/.test(code) ? code : messageOf(cause);
}
