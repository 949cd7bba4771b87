// A runner starts and stops the peer and the agent: as systemd services (services.ts), or in this terminal
// (terminal.ts).

import type { InstalledMachine } from './machine.ts';

export interface Runner {
  /** Starts both, again if they run. */
  start(box: InstalledMachine): Promise<void>;
  /** Why there is no use in waiting for them, if that is known. */
  failure(): string | undefined;
  /** Where their logs are, in a sentence. */
  readonly logs: string;
  /** Ends both, and removes what `start` made. */
  remove(): Promise<void>;
}
