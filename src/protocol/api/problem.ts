// Converts a peer's problem document to an OrionError.

import { OrionError } from '../../lib/errors.ts';
import { parseJson } from '../../lib/json.ts';
import type { Problem } from './api.ts';

/** An error response of a peer. Its parts are also kept separately, because the CLI gives its own hints. */
export class ProblemError extends OrionError {
  /** What happened. */
  readonly detail: string;
  /** What to do about it, in words of the API; empty of a peer that says nothing of that. */
  readonly help: string;
  /** Path at which to look up a write whose outcome is unknown. */
  readonly operation: string | undefined;

  constructor(problem: Problem) {
    super(problem.code, sentences(problem), { issues: problem.errors ?? [] });
    this.detail = problem.detail;
    this.help = problem.help ?? '';
    this.operation = problem.operation;
  }
}

/** Converts a peer's error response. */
export function problemError(status: number, body: string): OrionError {
  const problem = parsedProblem(body);
  if (problem === undefined)
    return new OrionError(
      'INTERNAL',
      `Unexpected response with status ${status}; the server does not appear to be orion.`,
    );
  return new ProblemError(problem);
}

/** What happened, what to do about it, and where to ask later, as one text. A peer of another version may know no help. */
function sentences({ detail, help, operation }: Problem): string {
  const parts = [detail, help, operation === undefined ? undefined : `Ask later: GET ${operation}`];
  return parts
    .filter((part) => part !== undefined && part !== '')
    .map((part, i, all) => (i === all.length - 1 || /[.!?]$/.test(part ?? '') ? part : `${part}.`))
    .join(' ');
}

/** The problem document in `body`; undefined when it is none. */
export function parsedProblem(body: string): Problem | undefined {
  const value = parseJson(body);
  if (typeof value !== 'object' || value === null || !('code' in value)) return undefined;
  return typeof value.code === 'string' ? (value as Problem) : undefined;
}
