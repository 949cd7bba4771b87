// A problem as `orion status` and both UIs show it.

import type { Cause } from '../model/causes.ts';

export interface Step {
  readonly command: string;
  /** Where, when or why to run it. */
  readonly note?: string;
}

export interface StatusProblem {
  /** `KIND/NAME`, `backuptargets` or `cluster`. */
  readonly object: string;
  readonly severity: 'critical' | 'warning';
  readonly summary: string;
  /** May be empty, or have several lines. */
  readonly detail: string;
  readonly apps: readonly string[];
  readonly steps: readonly Step[];
}

export interface ShownProblem extends StatusProblem {
  /** Set if it is one cause among the objects, whose effects the UIs can unfold. */
  readonly cause?: Cause;
}
