// The follower's side of replication: accepts the leader's entries and commit index (§5.3), and responds to
// leaders of earlier terms.

import { assert, unreachable } from '../src/lib/assert.ts';
import type { Basis } from './durability.ts';
import type { Log } from './log.ts';
import type { OwnDisk } from './own-disk.ts';
import type { Shared } from './shared.ts';
import { asIndex, type LogIndex, type Message, type StoreId, type Term } from './types.ts';

type AppendRequest = Extract<Message, { kind: 'appendRequest' }>;
type HeartbeatRequest = Extract<Message, { kind: 'heartbeatRequest' }>;
type AppendOutcome = Extract<Message, { kind: 'appendResponse' }>['outcome'];

/**
 * Handles a request from the current leader. Returns the response and what must be durable before it is sent,
 * or undefined if the disk is too full to accept the request.
 */
export function replyToLeader(
  message: AppendRequest | HeartbeatRequest,
  { self, log, disk }: Pick<Shared, 'self' | 'log' | 'disk'>,
): { readonly response: Message; readonly basis: Basis } | undefined {
  const full = disk.isFull;
  if (message.kind === 'heartbeatRequest' && !disk.isImpaired) acceptCommit(log, disk, message.commit);
  const { from: to, term } = message;
  const { impairment } = disk;
  if (message.kind === 'appendRequest') {
    if (full && isNews(log, message)) return undefined;
    const { outcome, basis } = acceptAppend(log, message);
    return { response: { kind: 'appendResponse', from: self, to, term, impairment, outcome }, basis };
  }
  const { round } = message;
  return {
    response: { kind: 'heartbeatResponse', from: self, to, term, impairment, round, full },
    basis: 'term',
  };
}

/** Whether accepting the request needs disk space: its entries match the log, and some of them are new. */
function isNews(log: Log, request: AppendRequest): boolean {
  const { previousIndex, previousTerm, entries } = afterBase(log, request);
  const follows = log.termAt(previousIndex) === previousTerm;
  return follows && entries.some((entry) => log.termAt(entry.index) !== entry.term);
}

/** The acknowledgement of an installed snapshot, to be sent to the leader once it is durable (R10). */
export function replyInstalled(
  leader: StoreId,
  { self, log, disk, durability }: Pick<Shared, 'self' | 'log' | 'disk' | 'durability'>,
): Message {
  const { term } = durability.hardState;
  const outcome = { kind: 'accepted', match: log.base } as const;
  return { kind: 'appendResponse', from: self, to: leader, term, impairment: disk.impairment, outcome };
}

/** Appends the entries if the previous entry matches. Returns the outcome and its basis. */
function acceptAppend(
  log: Log,
  request: AppendRequest,
): { readonly outcome: AppendOutcome; readonly basis: Basis } {
  const outcome = mergeAppend(log, request);
  const basisIndex = outcome.kind === 'accepted' ? outcome.match : outcome.hintIndex;
  return { outcome, basis: basisIndex <= log.durable ? 'term' : 'log' };
}

function mergeAppend(log: Log, request: AppendRequest): AppendOutcome {
  const { previousIndex, previousTerm, entries } = afterBase(log, request);
  if (log.termAt(previousIndex) !== previousTerm) return rejection(log, request);
  log.merge(entries);
  const match = asIndex(previousIndex + entries.length);
  assert(match <= log.lastIndex, 'what matches stands in the log');
  log.advanceCommit(asIndex(Math.min(request.commit, match)));
  return { kind: 'accepted', match };
}

/** Skips compacted entries: they are committed, and so identical in every leader's log. */
function afterBase(log: Log, request: AppendRequest): AppendRequest {
  if (request.previousIndex >= log.base) return request;
  const previousTerm = log.termAt(log.base);
  assert(previousTerm !== undefined, 'the term of the base stays known');
  const entries = request.entries.filter((entry) => entry.index > log.base);
  return { ...request, previousIndex: log.base, previousTerm, entries };
}

/** The leader skips every index at which its term is higher than the hint's: one probe per term (§5.3). */
function rejection(log: Log, request: AppendRequest): AppendOutcome {
  const hintIndex = log.highestWithTermAtMost({ index: request.previousIndex, term: request.previousTerm });
  const hintTerm = log.termAt(hintIndex);
  assert(hintTerm !== undefined, 'a hint stands in the log');
  return { kind: 'rejected', rejected: request.previousIndex, hintIndex, hintTerm };
}

/**
 * A heartbeat never carries a commit index above what this peer acknowledged. If the log is shorter, the disk
 * has lost entries.
 */
function acceptCommit(log: Log, disk: OwnDisk, commit: LogIndex): void {
  if (commit > log.lastIndex) disk.onLoss();
  else log.advanceCommit(commit);
}

/** Sends the current term to a stale leader or reader. Other stale messages are ignored. */
export function staleResponse(
  message: Exclude<Message, { kind: 'voteRequest' }>,
  term: Term,
  { self, disk }: Pick<Shared, 'self' | 'disk'>,
): Message | undefined {
  const common = { from: self, to: message.from, term };
  const { impairment, isFull: full } = disk;
  switch (message.kind) {
    case 'appendRequest':
    case 'heartbeatRequest': // The sender may lead the current term by now: round 0 confirms none of its rounds.
      return { kind: 'heartbeatResponse', ...common, round: 0, impairment, full };
    case 'readRequest':
      return { kind: 'readResponse', ...common, requestId: message.requestId, index: undefined };
    case 'voteResponse':
    case 'appendResponse':
    case 'heartbeatResponse':
    case 'mended':
    case 'timeoutNow':
    case 'readResponse':
      return undefined;
    default:
      return unreachable(message);
  }
}
