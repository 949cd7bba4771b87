// A runner starts and stops the peer and the agent: as systemd services (services.ts), or in this terminal
// (terminal.ts).

import type { InstalledMachine } from './machine.ts';

export interface Runner {
  /** Starts or restarts both. */
  start(machine: InstalledMachine): Promise<void>;
  /** The reason to stop waiting for them, if there is one. */
  failure(): string | undefined;
  /** Where their logs are, in a sentence. */
  readonly logs: string;
  /** Stops both, and removes what `start` created. */
  remove(): Promise<void>;
}

/** What a command needs that only waits for the two. */
export type Watched = Pick<Runner, 'failure' | 'logs'>;
