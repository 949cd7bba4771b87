// Limits of the replicated state.

export const stateLimits = {
  secretsMax: 1_000,
  /** Replaced versions of secrets that revisions keep. Beyond that, an import replaces a secret as a user does. */
  earlierSecretsMax: 2_000,
  /** Access tokens that are not revoked. */
  tokensMax: 1_000,
  /** Logouts and used links that the state records for one token; beyond that, its oldest sessions end. */
  endedSessionsMax: 100,
  /** Remembered devices of one token; beyond that, the least recently used one is forgotten. */
  tokenDevicesMax: 20,
  /** Remembered devices of all tokens. */
  devicesMax: 500,
  /** Stored length of a refusal's message, or of its reason as JSON. */
  operationMessageCharsMax: 1_024,
  /** Changes stored per operation. The rest are omitted. */
  operationChangesMax: 1_000,
  /** Bindings of deleted services kept per node. The oldest are dropped. */
  leftDataMax: 100,
  /** Invitations to join the cluster that are open at once. */
  invitesMax: 100,
  /** Cross-signed CA certificates that are kept: one for each rotation that a token outlives. */
  crossCertificatesMax: 4,
  /** Unfinished hook runs per service. The oldest are dropped. */
  hookRunsMax: 8,
} as const;
