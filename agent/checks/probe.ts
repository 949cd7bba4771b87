// A probe asks a replica one question. The words of its answer follow the subject: `GET /livez on port 4321` `answered 503`.

export interface Answer {
  readonly passed: boolean;
  readonly words: string;
  /** Belongs to this answer alone, as the output of a command. */
  readonly detail?: string;
  /** Counts neither as a success nor as a failure: the container engine is down, for example. */
  readonly isInconclusive?: boolean | undefined;
}

export interface Probe {
  readonly subject: string;
  /** Calls `settle` at most once, in a later turn. The returned function ends the question; it may be called at any time. */
  ask(settle: (answer: Answer) => void): () => void;
  /** No question follows. */
  close?(): void;
}
