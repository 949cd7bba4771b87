// Bounds of certificates, each named with its unit.

export const certificateLimits = {
  /** Apply enforces this, so a change needs a new feature level. */
  certificatesMax: 1_000,
  /** Concurrent ACME orders. */
  ordersMax: 4,
  /** Timeout of one order. */
  orderMs: 600_000,
  /** Delay between storing a challenge response and asking the CA to validate it, so that all nodes have it. */
  challengeSpreadMs: 1_500,
  /** An unused managed certificate is kept this long, because CAs limit the certificates per name. */
  unusedCertificateMs: 604_800_000,
} as const;
