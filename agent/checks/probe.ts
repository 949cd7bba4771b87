// A probe tests a replica once. Its subject and the words of its result form a sentence: `GET /livez on port 4321` `answered
// 503`.

export interface Answer {
  readonly passed: boolean;
  readonly words: string;
  /** Specific to this result, such as the output of a command. */
  readonly detail?: string;
  /** Replaces the whole sentence, if the cause of a failure is known. */
  readonly diagnosis?: string;
  /** Counts neither as a success nor as a failure: the container engine is down, for example. */
  readonly isInconclusive?: boolean | undefined;
}

export interface Probe {
  readonly subject: string;
  /** Calls `settle` at most once, in a later turn. The returned function cancels the probe, and may be called at any time. */
  ask(settle: (response: Answer) => void): () => void;
  /** Called at each timeout. True: the replica works on other requests, and the probe gets its time again. */
  isBusy?(): boolean;
  /** Called after the last probe. */
  close?(): void;
}
