// Limits of the verification and metering of model requests.

export const keyLimits = {
  /** Cached signature checks. */
  verifiedMax: 2_048,
  /** The least time between two usage reports, each of which is a write to the cluster's log. */
  reportMs: 2_000,
  /** Unreported combinations of day, key and model while no leader is reachable. Beyond it, the oldest is dropped. */
  unreportedMax: 4_000,
  /** A longer line of an event stream is passed on in parts. */
  lineBytesMax: 64 * 1_024,
  /** For the estimate of a prompt whose server reports no usage. */
  bytesPerToken: 4,
  /** Bounds that estimate, because images and audio have far more bytes per token. */
  estimatedTokensMax: 8_192,
} as const;
