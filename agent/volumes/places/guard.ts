// What the code that reads and writes a place asks before each use. The agent's guard is place.ts.

export interface PlaceGuard {
  /** Why the files in the directory are not those of the place, if so. They then count as absent. */
  obstacle(): string | undefined;
  /** Precedes each change. Throws the obstacle. */
  use(): void;
  /** Whether its obstacle is a share that does not respond. */
  hangs?(): boolean;
}
