// On the leader, promotes peers that joined with an invitation. They become learners immediately, and voters
// as soon as that gives an odd number: with two voters, the loss of either would stop the cluster.
// V1. Each step is recorded with the peer's credentials, so the next leader continues.
// V2. A peer that was a member and no longer is has been removed: its credentials are revoked.
// V3. One change is in flight at a time, and a failed one is retried later.

import { isOrionError, messageOf } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Log } from '../../lib/log.ts';
import type { CommandBody, Origin } from '../../model/command.ts';
import { ownOrigin } from '../../model/own-origin.ts';
import type { CredentialRow, JoiningPeer } from '../../model/security/security.ts';
import type { ClusterView, MemberRequest, PeerView } from '../../protocol/api/api.ts';
import type { View } from '../state/view.ts';
import { LeaderLoop } from './leader-loop.ts';

export interface JoiningPeersOptions {
  readonly view: Pick<View, 'security'>;
  readonly cluster: () => ClusterView;
  readonly propose: (term: number, body: CommandBody) => Promise<unknown>;
  readonly changeMembers: (request: MemberRequest, origin: Origin) => Promise<unknown>;
  readonly nowMs: () => number;
  readonly log: Log;
}

type Step =
  | { readonly kind: 'change'; readonly request: MemberRequest }
  | { readonly kind: 'write'; readonly body: CommandBody };

/** More voters than this only add overhead. */
const votersMax = 5;

export class JoiningPeers extends LeaderLoop {
  readonly #options: JoiningPeersOptions;
  #polledMs = Number.NEGATIVE_INFINITY;
  /** The last problem, so that it is logged once. */
  #problem = '';

  constructor(options: JoiningPeersOptions) {
    super((error) => options.log({ error: messageOf(error) }, 'a controller failed'));
    this.#options = options;
  }

  protected next(term: number): (() => Promise<void>) | undefined {
    const { view, cluster, nowMs } = this.#options;
    const isEarly = nowMs() - this.#polledMs < limits.joinRetryMs;
    if (isEarly || view.security.cluster === undefined) return undefined;
    this.#polledMs = nowMs();
    const step = nextStep(term, view.security.credentials(), cluster().peers);
    return step && (() => this.#take(term, step));
  }

  async #take(term: number, step: Step): Promise<void> {
    const { propose, changeMembers, log } = this.#options;
    try {
      if (step.kind === 'write') await propose(term, step.body);
      else await changeMembers(step.request, ownOrigin(step.request.id, '/api/join'));
      this.#problem = '';
    } catch (error) {
      const isRemoved = step.kind === 'change' && isOrionError(error, 'REMOVED');
      if (isRemoved) await propose(term, removal(step.request.id)).catch(() => undefined); // retried later
      const problem = messageOf(error);
      if (problem !== this.#problem) log({ problem }, 'a peer that joined waits to become a member');
      this.#problem = problem;
    }
  }
}

/** The next step towards making the peers of `credentials` voters; undefined if there is nothing to do. */
export function nextStep(
  term: number,
  credentials: readonly CredentialRow[],
  members: readonly PeerView[],
): Step | undefined {
  const fence = { term };
  const waiting: string[] = [];
  for (const { role, name, joins } of credentials) {
    if (role !== 'peer') continue;
    const member = members.find(({ id, storeId }) => id === name && storeId !== joins?.replaces);
    if (member === undefined) {
      const isNew = joins !== undefined && joins.isLearner === undefined;
      if (!isNew) return { kind: 'write', body: removal(name) }; // V2
      return { kind: 'change', request: additionOf(name, joins, members) };
    }
    if (joins === undefined) continue;
    if (member.voter || joins.isLearner === undefined) {
      const state = member.voter ? 'voter' : 'learner';
      return { kind: 'write', body: { kind: 'machine.progress', fence, name, state } }; // V1
    }
    const isReplacing = members.some(({ storeId }) => storeId === joins.replaces);
    if (!isReplacing && isReachable(member)) waiting.push(name);
  }
  const voters = members.filter(({ voter }) => voter).length;
  const needed = voters % 2 === 0 ? 1 : 2;
  const [id] = waiting;
  if (id === undefined || waiting.length < needed || voters + needed > votersMax) return undefined;
  return { kind: 'change', request: { kind: 'promote', id } };
}

const isReachable = ({ lastContactMs }: PeerView): boolean =>
  lastContactMs !== null && lastContactMs < limits.nodeUnknownMs;

const removal = (name: string): CommandBody => ({ kind: 'machine.remove', role: 'peer', name });

function additionOf(id: string, { api, raft }: JoiningPeer, members: readonly PeerView[]): MemberRequest {
  const replace = members.some((member) => member.id === id);
  return { kind: 'add', id, api, raft, as: replace ? 'voter' : 'learner', replace };
}
