// Turns an error into a message for a UI. The API's help is written for programs, so it is replaced by advice that fits the screen. A code
// that this version does not know keeps the peer's text.

import { type ErrorCode, errorCodes, messageOf } from '../../lib/errors.ts';
import { ProblemError } from '../../protocol/api/problem.ts';
import type { Fetched } from '../model/response.ts';

export type Screen = 'terminal' | 'page';
type Advice = Readonly<Record<Screen, string>>;

const again: Advice = { terminal: 'Try again in a moment.', page: 'Try again in a moment.' };
const checkPeers: Advice = {
  terminal: 'Check the peers with :raft.',
  page: 'The Cluster page shows the peers.',
};
const changed: Advice = {
  terminal: 'Check its current state first (d).',
  page: 'Check its current state first.',
};
const maybeApplied: Advice = {
  terminal: 'It may have been applied: check (d) before you try again.',
  page: 'It may have been applied: check before you try again.',
};

/** Codes without an entry need no advice. */
const advice: Readonly<Partial<Record<ErrorCode, Advice>>> = {
  TIMEOUT: again,
  BUSY: again,
  RATE_LIMITED: again,
  STALE: changed,
  PRECONDITION_FAILED: changed,
  IDEMPOTENCY_EXPIRED: maybeApplied,
  OUTCOME_UNKNOWN: maybeApplied,
  NO_LEADER: checkPeers,
  NO_QUORUM: checkPeers,
};

const nothingApplied = 'Nothing was applied.';

/** Code that both UIs share has no `screen`, and gets no advice. */
export function failureText(error: unknown, screen?: Screen): string {
  if (!(error instanceof ProblemError) || !errorCodes.includes(error.code)) return messageOf(error);
  const { code, detail, help } = error;
  const parts = [
    detail,
    help.startsWith(nothingApplied) ? nothingApplied : '',
    (screen && advice[code]?.[screen]) ?? '',
  ];
  const reported = parts.filter((part) => part !== '');
  return reported
    .map((part, i) => (i < reported.length - 1 && !/[.!?]$/.test(part) ? `${part}.` : part))
    .join(' ');
}

/** Resolves with the value of a request, or with the text of its failure. */
export const fetched = <T>(request: Promise<T>, screen?: Screen): Promise<NonNullable<Fetched<T>>> =>
  request.then(
    (value) => ({ value }),
    (error: unknown) => ({ error: failureText(error, screen) }),
  );
