// Why the replicas of a service, or the tasks of a job, cannot start yet.

export interface Wait {
  /** The object of "waits for", such as `the service db`. */
  readonly subject: string;
  /** Why waiting is in vain, with a hint. */
  readonly failure?: string;
}
