// The check that precedes each read and write of a place, so that no code uses the empty mount point of a
// missing disk. The agent implements it in place.ts, and the copier in identity.ts.

export interface PlaceGuard {
  /** Returns why the directory is not the place, if so. Its files then count as absent. */
  obstacle(): string | undefined;
  /** Call it before each change. Throws the obstacle, if any. */
  use(): void;
  /** Whether its obstacle is a share that does not respond. */
  hangs?(): boolean;
}
