// Bounds of certificates, each named with its unit.

export const certificateLimits = {
  /** Apply enforces this, so a change needs a new feature level. */
  certificatesMax: 1_000,
  /** Orders of certificates at the same time. */
  ordersMax: 4,
  /** For one order, in milliseconds. */
  orderMs: 600_000,
  /** From the answer to a challenge until the authority is told to ask for it, in milliseconds: all nodes have it by then. */
  challengeSpreadMs: 1_500,
  /** A certificate of the cluster that no route needs is kept for, in milliseconds: authorities sign few for the same name. */
  unusedCertificateMs: 604_800_000,
} as const;
