// Bounds of certificates, each named with its unit.

export const certificateLimits = {
  /** Apply enforces this, so a change needs a new feature level. */
  certificatesMax: 1_000,
  /** Concurrent orders and checks of renewal information. */
  ordersMax: 4,
  /** Timeout of one order. */
  orderMs: 600_000,
  /** Delay between storing a challenge response and asking the CA to validate it, so that all nodes have it. */
  challengeSpreadMs: 1_500,
  /** An unused managed certificate is kept this long, because CAs limit the certificates per name. */
  unusedCertificateMs: 604_800_000,
  /** Interval between checks of a certificate's renewal information, unless the CA asks for another one within these bounds. */
  checkMs: 21_600_000,
  checkMinMs: 60_000,
  checkMaxMs: 86_400_000,
  /** The interval after a check that failed, and the minimum after one that led to an order. */
  checkRetryMs: 3_600_000,
  /** Timeout and size of one response. */
  renewalInfoMs: 10_000,
  renewalInfoBytesMax: 65_536,
} as const;
