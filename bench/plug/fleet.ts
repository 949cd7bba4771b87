// An orchestrator on three machines, as the benchmark of a pulled plug drives it.

import type { Box } from '../../test/hosts/box.ts';

export interface Fleet {
  /** Waits until all machines are healthy. */
  leader(): Promise<Box>;
  /** Starts the only replica of a web service on `box`. It may move to any machine. */
  deploy(box: Box): Promise<void>;
  remove(): Promise<void>;
}
