// A module is the part of a feature that runs in the agent. It is listed in modules.ts, and gets a host: either as a
// function in `agent/FEATURE/module.ts`, or as the class that does the work, whose constructor then registers the handlers.

import type { AgentUp, Assigned } from '../src/protocol/agent/agent.ts';
import type { Supervisor } from './replicas/supervisor.ts';
import type { MessageHandlers } from './session/handlers.ts';
import type { Session } from './session/session.ts';
import type { SharedParts } from './shared-parts.ts';

/** What every module gets. */
export interface ModuleHost extends SharedParts, Pick<MessageHandlers, 'serve' | 'on'> {
  /** Returns false without a session. */
  readonly send: (message: AgentUp) => boolean;
  readonly session: Pick<Session, 'hasMetPeer' | 'canSend' | 'findNewLeader'>;
  /** The supervisor needs the steps of the modules, so this must not be called while they are created. */
  readonly supervisor: () => Supervisor;
  /** All replicas on this node, running or not. The same restriction applies. */
  readonly assigned: () => readonly Assigned[];
}

/** Registers its handlers. `needs` come from other modules. It returns its `Lifecycle`, if any, with the parts that others use. */
export type AgentModule<Needs = void, Parts = undefined> = (host: ModuleHost, needs: Needs) => Parts;
