// Issues credentials to agents over their existing sessions while a cluster is being locked; they reconnect
// with TLS.
// Q1. One agent at a time: a certificate costs CPU time, and only a few nodes should reconnect at once.
// Q2. The agent with a node's plain-text session gets the node's credentials, once. An agent that has used
//     its credentials gets no others.

import { messageOf } from '../../lib/errors.ts';
import { randomHex } from '../../lib/hash.ts';
import type { Log } from '../../lib/log.ts';
import type { NewMachine } from '../../protocol/api/machines.ts';
import type { AgentCredentials } from '../security/locking.ts';
import type { AgentSession } from './agents.ts';
import type { Session } from './session.ts';

/** Issues credentials (security/locking.ts). */
export interface AgentLocking {
  /** The cluster is being locked, and agents may switch to TLS. */
  readonly mayEnrolAgents: boolean;
  isWaiting(role: 'agent', node: string): boolean;
  enrolAgent(node: string, nonce: string, machine: NewMachine): Promise<AgentCredentials>;
}

export interface AgentEnrolmentOptions {
  readonly locking: AgentLocking;
  /** The sessions that have claimed a node. */
  readonly sessions: () => Iterable<{ readonly node: string; readonly session: Session }>;
  readonly nowMs: () => number;
  readonly log: Log;
}

/** Time for an agent to respond and reconnect before the next one is asked, in milliseconds. */
const patienceMs = 10_000;

interface Asked {
  readonly session: Session;
  readonly nonce: string;
  readonly sinceMs: number;
  hasOffered: boolean;
}

export class AgentEnrolment {
  readonly #options: AgentEnrolmentOptions;
  #asked: Asked | undefined;
  /** Sessions that were already asked. */
  readonly #seen = new WeakSet<Session>();

  constructor(options: AgentEnrolmentOptions) {
    this.#options = options;
  }

  /** Asks the next agent, if it is time (Q1). */
  look(): void {
    const { locking, sessions, nowMs } = this.#options;
    const isBusy =
      this.#asked !== undefined &&
      !this.#asked.session.isClosed &&
      nowMs() - this.#asked.sinceMs < patienceMs;
    if (isBusy || !locking.mayEnrolAgents) return;
    this.#asked = undefined;
    for (const { node, session } of sessions()) {
      const isAble = session.isLive && session.node === undefined;
      if (!isAble || this.#seen.has(session) || !locking.isWaiting('agent', node)) continue;
      const nonce = randomHex(16);
      this.#seen.add(session);
      this.#asked = { session, nonce, sinceMs: nowMs(), hasOffered: false };
      session.send({ type: 'credentials.ask', nonce });
      return;
    }
  }

  /** Issues credentials for the first offer of the agent that was asked (Q2). */
  async onOffer(session: AgentSession, node: string, machine: NewMachine): Promise<void> {
    const { locking, log } = this.#options;
    const asked = this.#asked;
    if (asked?.session !== session || asked.hasOffered || !locking.isWaiting('agent', node)) return;
    asked.hasOffered = true;
    try {
      const { certificate, authorities, crosses } = await locking.enrolAgent(node, asked.nonce, machine);
      session.send({
        type: 'credentials',
        certificate,
        authorities: [...authorities],
        crosses: [...crosses],
      });
    } catch (error) {
      log({ node, error: messageOf(error) }, 'failed to issue credentials to an agent');
    }
  }
}
