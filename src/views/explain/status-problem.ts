// A problem as `orion status` shows it.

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
