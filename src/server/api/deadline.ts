// Serves a route that has a deadline of its own (src/protocol/api/deadlines.ts): the connection stays open until then, and the caller
// gets an error if the response has not begun.

import type { FastifyReply, FastifyRequest } from 'fastify';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { changesNothing, type Deadline } from '../../protocol/api/deadlines.ts';
import type { ClientSocket } from './clients.ts';
import type { ApiContext } from './context.ts';
import { servingLimits } from './limits.ts';
import { type BodyText, leftMs } from './request.ts';

interface Exchange {
  readonly context: ApiContext;
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
}

const slowRequests = new WeakMap<FastifyRequest, 'waiting' | 'expired'>();

/** The handler is not interrupted at the deadline, but it can no longer respond or submit a command. */
export function serveWithin(
  { ms }: Deadline,
  { context: { clock, controlPlane }, request, reply }: Exchange,
  serve: () => Promise<FastifyReply>,
): Promise<FastifyReply> {
  const waitMs = controlPlane.controlTerm() === undefined ? ms + limits.requestMs : ms; // D1
  const socket: Pick<ClientSocket, 'setTimeout'> = request.raw.socket;
  socket.setTimeout?.(waitMs + servingLimits.responseStallMs); // Node resets it after the response.
  slowRequests.set(request, 'waiting');
  return new Promise((resolve, reject) => {
    const fail = (error: unknown): void =>
      reject(
        isOrionError(error, 'OUTCOME_UNKNOWN') && changesNothing(request.method, request.url)
          ? new OrionError('TIMEOUT', 'The other peers did not respond in time.', { cause: error }) // D2
          : error,
      );
    const cancel = clock.after(waitMs, () => {
      if (reply.raw.headersSent) return;
      slowRequests.set(request, 'expired');
      const code = changesNothing(request.method, request.url) ? 'TIMEOUT' : 'OUTCOME_UNKNOWN';
      reject(new OrionError(code, `The request has not finished within ${ms / 1_000} s.`));
    });
    // A reply is thenable, and settles without a value once it has been sent.
    void serve()
      .then(() => resolve(reply), fail)
      .finally(cancel);
  });
}

/** How long a follower keeps a request open at the leader. With a deadline, the caller has had its error by then. */
export const forwardMsOf = (deadline: Deadline | undefined): number =>
  deadline === undefined ? limits.requestMs : deadline.ms + 2 * limits.requestMs;

/** The time that the command of `request` has to be committed. Throws TIMEOUT after the deadline, when the caller has given up. */
export function commitMsOf(request: FastifyRequest): number {
  const state = slowRequests.get(request);
  if (state === 'expired') throw new OrionError('TIMEOUT', 'The deadline of the request has passed.');
  return state === 'waiting' ? limits.requestMs : leftMs(request.body as BodyText | undefined | null);
}
