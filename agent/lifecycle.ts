// The events in the life of an agent that a module may handle. Modules get them in the order of modules.ts, and `close` in reverse.

import type { Assigned } from '../src/protocol/agent/agent.ts';
import type { Status } from './replicas/status.ts';

export interface Lifecycle {
  /** The supervisor is about to adopt the replicas of an earlier agent, and waits for this. */
  beforeAdoption?(): Promise<void>;
  /** The supervisor has adopted them, and the agent is about to connect. */
  start?(): void;
  /** A session has opened, and the statuses of the replicas were sent. The new leader knows nothing of earlier reports. */
  onWelcome?(): void;
  /** The leader has sent assignments, which the supervisor gets next. */
  onAssignments?(): void;
  /** The leader has received the message that was sent at this time, in seconds since boot. */
  onAcknowledged?(sentSeconds: number): void;
  /** A replica's status is about to be sent. `assigned` is undefined if the supervisor does not have the replica. */
  onStatus?(status: Status, assigned: Assigned | undefined): void;
  /** A connection has ended, with or without a welcome. */
  onSessionEnd?(): void;
  /** The agent stops. Replicas may keep running. */
  close?(): void;
}
