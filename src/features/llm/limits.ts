// Limits of the swaps of models, and of their recorded usage.

/** Turns of busy models that fit into the `scale.wakeSeconds` of a waiting one. */
export const turnsPerWake = 10;

export const modelUsageLimits = {
  /** Pairs of a key and a model. Beyond it, the least recently used pair is deleted. */
  objectsMax: 2_000,
  /** The proxy processes whose last report an object remembers. */
  reportersMax: 64,
  /** In one report. */
  entriesMax: 200,
} as const;
