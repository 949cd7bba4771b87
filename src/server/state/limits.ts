// Bounds of the replicated state, each named with its unit.

export const stateLimits = {
  secretsMax: 1_000,
  /** Access tokens that are not revoked. */
  tokensMax: 1_000,
  /** Logouts and used links that the state records for one token; beyond that, its oldest sessions end. */
  endedSessionsMax: 100,
  /** Remembered of why a write was refused, in characters. */
  operationMessageCharsMax: 1_024,
  /** Remembered of what one write changed; the rest is left out. */
  operationChangesMax: 1_000,
  /** Bindings of deleted services that a node remembers; the oldest are dropped. */
  leftDataMax: 100,
  /** Invitations to join the cluster that are open at once. */
  invitesMax: 100,
  /** Cross-signed CA certificates that are kept at level 2. From level 3 on, there is one for each rotation that a token outlives. */
  crossCertificatesMax: 4,
  /** Runs of hooks of one service whose end is not known; beyond it the oldest is forgotten. */
  hookRunsMax: 8,
} as const;
