// The interface through which a capture observes and pauses the programs that write to a group of volumes.
// ../replication/writers.ts implements it.

export interface Pause {
  /**
   * Lets the programs continue. `isWhole` is false if the pause ended early, or a program started or escaped meanwhile: what was
   * read is then worthless. Idempotent.
   */
  resume(): Promise<{ readonly isWhole: boolean; readonly milliseconds: number }>;
}

export interface Writers {
  /** The inodes of files that are mapped shared and writable. Writes to them change no time stamp. */
  mappedInodes(): Promise<ReadonlySet<bigint>>;
  /** Those, and the inodes of the files that are open for writing, of the programs that use this volume. */
  openInodes(volume: string): Promise<ReadonlySet<bigint>>;
  /** Resolves once all programs stand still. They continue after `maxMs`, even if this process dies. Rejects if one cannot be paused. */
  pause(maxMs: number): Promise<Pause>;
}
