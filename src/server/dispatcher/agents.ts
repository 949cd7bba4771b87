// The connected agents as features use them: calls, orders, reports, and the events of sessions.
// Owns: the listeners. Does not own: the sessions (dispatcher.ts), and their check of the term (session.ts).

import {
  type AgentCall,
  type AgentDown,
  type AgentUp,
  type CallResponse,
  reportTypes,
  type SetVersion,
} from '../../protocol/agent/agent.ts';
import type { BodyOf, ResultOf } from '../../protocol/agent/declare.ts';
import type { RowChange } from '../state/view.ts';
import type { AgentCalls, CallOptions } from './agent-calls.ts';

/** A session handles these itself. */
const ownTypes = [
  'hello',
  'status',
  'logs.chunk',
  'hook.end',
  'proxy',
  'devices',
  'images.ask',
  'goodbye',
  'shutdown',
] as const;

type Report = Exclude<AgentUp, CallResponse | { type: (typeof ownTypes)[number] }>;
type ReportListener<Of> = (node: string, report: Of, session: AgentSession) => void;

export interface AgentSession {
  readonly term: number;
  readonly isClosed: boolean;
  /** See `NodeStats.proxy`. */
  readonly proxyBuild: string | null | undefined;
  readonly calls: Pick<AgentCalls, 'ask'>;
  send(message: AgentDown): void;
  /** Sends an order with the version of the assignments that the agent was sent last. Returns false while those are held back. */
  sendAfterAssignments(orderFor: (version: SetVersion) => AgentDown): boolean;
  /** Closes the session. The agent repeats its reports in the next one. */
  redirect(): void;
}

interface SessionListener {
  /** An agent has registered. Messages that are sent from here precede its first set of assignments. */
  readonly onStart?: (node: string, session: AgentSession) => void;
  /** An entry was applied, also on a follower. Messages that are sent from here precede the assignments of that entry. */
  readonly onChanges?: (changes: readonly RowChange[]) => void;
  readonly onEnd?: (node: string) => void;
  /** The control term has changed, and all sessions of the old one have ended. */
  readonly onTerm?: (term: number | undefined) => void;
  /** This peer was paused, so the silence of agents means nothing. */
  readonly onPause?: () => void;
}

export type Agents = Omit<AgentHub, 'sessionListeners' | 'unheardReports' | 'dispatch'>;

export class AgentHub {
  readonly sessionListeners: SessionListener[] = [];
  /** Returns the session of a node whose agent has registered. */
  readonly sessionOf: (node: string) => AgentSession | undefined;
  readonly #reportListeners = new Map<string, readonly ReportListener<Report>[]>();

  constructor(sessionOf: AgentHub['sessionOf']) {
    this.sessionOf = sessionOf;
  }

  isConnected(node: string): boolean {
    return this.sessionOf(node) !== undefined;
  }

  /** Resolves with undefined if the node has no session, or as {@link AgentCalls.ask} does. */
  call<Call extends AgentCall>(
    node: string,
    call: Call,
    body: BodyOf<Call>,
    options?: CallOptions,
  ): Promise<ResultOf<Call> | undefined> {
    return this.sessionOf(node)?.calls.ask(call, body, options) ?? Promise.resolve(undefined);
  }

  /** Returns false if the node has no session. */
  send(node: string, message: AgentDown): boolean {
    const session = this.sessionOf(node);
    session?.send(message);
    return session !== undefined;
  }

  /** Listeners are called in the order in which they were added, and only for agents that have registered. */
  onReport<Type extends Report['type']>(
    type: Type,
    listener: ReportListener<Extract<Report, { type: Type }>>,
  ): void {
    const others = this.#reportListeners.get(type) ?? [];
    this.#reportListeners.set(type, [...others, listener as ReportListener<Report>]); // `dispatch` passes it only this type.
  }

  onSession(listener: SessionListener): void {
    this.sessionListeners.push(listener);
  }

  /** The types of reports without a listener. A peer does not start while there are any. */
  get unheardReports(): readonly string[] {
    const heard = new Set([...ownTypes, ...this.#reportListeners.keys()]);
    return reportTypes.filter((type) => !heard.has(type));
  }

  dispatch(node: string, report: Report, session: AgentSession): void {
    for (const listener of this.#reportListeners.get(report.type) ?? []) listener(node, report, session);
  }
}
