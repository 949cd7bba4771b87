// Tracks the waits of replicas before their start. The agent reports only a wait that lasts, since each report is a write of the cluster.

export interface WaitsOptions {
  /** A wait is reported after so long, in milliseconds. */
  readonly afterMs: number;
  /** The message of the replica has changed. */
  readonly onChange: (assignmentId: string) => void;
}

export class Waits {
  readonly #options: WaitsOptions;
  readonly #timers = new Map<string, NodeJS.Timeout>();
  readonly #lasting = new Map<string, string>();

  constructor(options: WaitsOptions) {
    this.#options = options;
  }

  messageOf(assignmentId: string): string | undefined {
    return this.#lasting.get(assignmentId);
  }

  /** `what` continues "it waits for". */
  begin(assignmentId: string, what: string): void {
    const { afterMs, onChange } = this.#options;
    this.end(assignmentId);
    const timer = setTimeout(() => {
      this.#lasting.set(assignmentId, `it waits for ${what}`);
      onChange(assignmentId);
    }, afterMs);
    this.#timers.set(assignmentId, timer);
  }

  end(assignmentId: string): void {
    clearTimeout(this.#timers.get(assignmentId));
    this.#timers.delete(assignmentId);
    if (this.#lasting.delete(assignmentId)) this.#options.onChange(assignmentId);
  }

  async during<Result>(assignmentId: string, what: string, work: Promise<Result>): Promise<Result> {
    this.begin(assignmentId, what);
    try {
      return await work;
    } finally {
      this.end(assignmentId);
    }
  }

  close(): void {
    for (const timer of this.#timers.values()) clearTimeout(timer);
    this.#timers.clear();
    this.#lasting.clear();
  }
}
